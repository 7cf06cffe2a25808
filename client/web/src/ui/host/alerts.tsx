import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import { stage } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useLimited } from "../room/limited.ts";
import type { Sheet } from "../room/menu.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";

/** The dock has space for this many loud speakers on a phone. The stage marks all of them. */
const loudMax = 2;

/** Alerts are a moderator's urgent lines in the dock: who is too loud, and raid protection with its undo. */
export function Alerts({ session, view, open }: { session: Session; view: View; open: (sheet: Sheet) => void }): JSX.Element {
  const [busy, run] = useBusy();
  const loud = stage(view).filter(useLimited(session)).slice(0, loudMax);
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
      {loud.map(({ user, name, lookalike = false }) => (
        <Loud key={user} name={name} lookalike={lookalike} choose={() => open({ is: "person", person: { user, name } })} />
      ))}
    </>
  );
}

function Loud({ name, lookalike, choose }: { name: string; lookalike: boolean; choose: () => void }): JSX.Element {
  const app = useApp();
  const words = text.moderation.isLoud({ name });
  useEffect(() => app.say(words), []);
  return (
    <button type="button" class="danger too-loud" onClick={choose}>
      {words} {lookalike && <span class="caution">{text.moderation.lookalike}</span>}
    </button>
  );
}
