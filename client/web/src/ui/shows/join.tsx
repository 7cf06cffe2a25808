import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Problem, Said } from "../../client/core/problem.ts";
import { keepKey, loadKey } from "../../client/room/links.ts";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useStore } from "../shared/hooks.ts";
import { Legal } from "../shared/legal.tsx";
import { NameField, useName } from "../shared/name.tsx";
import { useChange } from "./change.ts";

/** JoinSheet accepts the invitation in the page's link, if there is one. The key leaves the address bar, and survives a sign-in. */
export function JoinSheet({ show, title, member }: { show: string; title: string; member: boolean }): JSX.Element | null {
  const app = useApp();
  const { place, identity, door } = useStore(app.state);
  const [key, setKey] = useState(() => loadKey(show));
  const [name, setName] = useName();
  const [busy, change] = useChange(show);
  const keep = (next: string) => {
    keepKey(show, next);
    setKey(next);
  };
  useEffect(() => {
    if (place.invitation === "") return;
    keep(place.invitation);
    history.replaceState(history.state, "", location.pathname);
  }, [place]);
  useEffect(() => void (member && keep("")), [member, key]);
  if (key === "" || member || (!identity && !door)) return null;
  const submit = (event: Event) => {
    event.preventDefault();
    void change(async (api) => {
      await app.identify(name);
      await api.join(key).catch((error: unknown) => {
        throw error instanceof Problem && error.slug === "forbidden" ? new Said(text.shows.invalidLink) : error;
      });
      app.note(text.shows.joined);
    });
  };
  return (
    <Dialog title={text.shows.join} close={() => keep("")}>
      <form id="join-form" class="form" onSubmit={submit}>
        <p>{text.shows.joinLead({ name: title })}</p>
        <NameField value={name} change={setName} />
        <Legal />
        <SubmitFooter form="join-form" busy={busy} cancel={() => keep("")} label={text.shows.join} />
      </form>
    </Dialog>
  );
}
