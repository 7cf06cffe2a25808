import type { JSX } from "preact";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";
import { NameField } from "../shared/name.tsx";

/** AccountNameSheet asks for a name after a sign-in at a provider that has sent none. If the user closes it, a room asks again. */
export function AccountNameSheet(): JSX.Element {
  const app = useApp();
  const [{ name }, change, discard] = useDraft("account name", () => ({ name: "" }));
  const [busy, run] = useBusy();
  const close = () => app.state.set({ askName: false });
  const submit = (event: Event) => {
    event.preventDefault();
    void run(async () => {
      const identity = await app.identify(name);
      discard();
      close();
      app.note(text.name.signedIn({ name: identity.name }));
    });
  };
  return (
    <Dialog title={text.profile.chooseName} close={close}>
      <form id="account-name-form" class="form" onSubmit={submit}>
        <p>{text.profile.chooseNameLead}</p>
        <NameField value={name} change={(name) => change({ name })} />
        <SubmitFooter form="account-name-form" busy={busy} label={text.create.save} />
      </form>
    </Dialog>
  );
}
