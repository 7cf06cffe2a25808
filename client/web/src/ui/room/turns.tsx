import type { JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import { moderates } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { span, text } from "../../text/text.ts";
import { useBusy, useNow } from "../shared/hooks.ts";
import { shownName } from "../shared/names.ts";

/** How much time the button labelled text.turns.addMinute adds to a turn. */
const extendSeconds = 60;
/** Longer names are shortened, so that the timer stays small on a phone. */
const nameMax = 16;

/** Turn says whose turn it is and how much of it is left, to everybody; hosts can go on to the next, or give more. */
export function Turn({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const now = useNow(500);
  const [busy, run] = useBusy();
  const { rotation } = view;
  if (!rotation) return null;
  const time = span((Date.parse(rotation.until ?? "") - now) / 1000 || 0);
  const letters = [...shownName(view.participants[rotation.user]?.name)];
  const name = letters.length > nameMax ? `${letters.slice(0, nameMax - 1).join("")}…` : letters.join("");
  const words = rotation.user === "" ? text.turns.free : rotation.user === session.me ? text.turns.yours({ time }) : text.turns.left({ name, time });
  return (
    <section class={rotation.warned ? "turn timed ending" : "turn timed"} aria-label={text.turns.title}>
      <p role="timer">{words}</p>
      {moderates(session.role) && rotation.user !== "" && (
        <div key={rotation.user} class="actions start">
          <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.nextTurn())}>
            {text.turns.next}
          </button>
          <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.extendTurn(extendSeconds))}>
            {text.turns.addMinute}
          </button>
        </div>
      )}
    </section>
  );
}
