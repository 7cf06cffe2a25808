import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useBusy } from "../shared/hooks.ts";
import { Hand } from "../shared/icons.tsx";

/** AskSheet sends a request to speak with a note for the host. */
export function AskSheet({ session, close }: { session: Session; close: () => void }): JSX.Element {
  const [note, setNote] = useState("");
  const [busy, run] = useBusy();
  const submit = (event: Event) => {
    event.preventDefault();
    void run(() => session.ask(note.trim())).then((done) => done && close());
  };
  return (
    <Dialog title={text.room.ask} close={close}>
      <form class="form" onSubmit={submit}>
        <label class="field">
          <span>{text.room.askNote}</span>
          <input maxLength={280} autocomplete="off" value={note} onInput={(event) => setNote(event.currentTarget.value)} />
        </label>
        <div class="actions">
          <button type="submit" class="primary" disabled={busy}>
            <Hand />
            {text.room.ask}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
