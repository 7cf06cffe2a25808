import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import { stage } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useLimited } from "../room/limited.ts";
import type { Sheet } from "../room/menu.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";

/** Alerts are a moderator's urgent lines in the dock: who is too loud, and raid protection with its undo. */
export function Alerts({ session, view, open }: { session: Session; view: View; open: (sheet: Sheet) => void }): JSX.Element {
  const [busy, run] = useBusy();
  const loud = stage(view).filter(useLimited(session));
  return (
    <>
      {view.raid && (
        <p class="raid-on">
          <span role="status">{text.moderation.raidOn}</span>
          <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.send("DELETE", "/raid"))}>
            {text.moderation.raidOff}
          </button>
        </p>
      )}
      {loud.map(({ user, name }) => (
        <Loud key={user} name={name} choose={() => open({ is: "person", person: { user, name } })} />
      ))}
    </>
  );
}

function Loud({ name, choose }: { name: string; choose: () => void }): JSX.Element {
  const app = useApp();
  const words = text.moderation.isLoud({ name });
  useEffect(() => app.say(words), []);
  return (
    <button type="button" class="danger too-loud" onClick={choose}>
      {words}
    </button>
  );
}
