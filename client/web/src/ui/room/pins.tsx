import type { JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import { moderates, pins } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useBusy } from "../shared/hooks.ts";
import { Cross } from "../shared/icons.tsx";

/** Pins shows the room's links in one line that scrolls sideways. If queued is set, proposed links are left to the queue. */
export function Pins({ session, view, queued }: { session: Session; view: View; queued: boolean }): JSX.Element | null {
  const list = pins(view).filter((pin) => pin.approved || !queued);
  if (list.length === 0) return null;
  return (
    <ul class="pins" aria-label={text.pins.title}>
      {list.map((pin) => (
        <PinChip key={pin.id} session={session} pin={pin} />
      ))}
    </ul>
  );
}

function PinChip({ session, pin }: { session: Session; pin: ReturnType<typeof pins>[number] }): JSX.Element {
  const [busy, run] = useBusy();
  const runs = moderates(session.role);
  const address = addressOf(pin.url);
  const words = (
    <>
      <bdi class="pin-note">{pin.note || address?.host || pin.url}</bdi>
      {/* The host is always shown: a note may say anything. */}
      <span class="pin-host">
        {!pin.approved && `${text.pins.waiting} `}
        {pin.note && <bdi dir="ltr">{address?.host}</bdi>}
      </span>
    </>
  );
  return (
    <li class="pin">
      {address ? (
        <a href={address.href} target="_blank" rel="noopener noreferrer nofollow ugc" title={text.pins.by({ name: pin.name })}>
          {words}
        </a>
      ) : (
        <span>{words}</span>
      )}
      {(runs || pin.user === session.me) && (
        <button type="button" class="round quiet" disabled={busy} aria-label={text.pins.take} title={text.pins.take} onClick={() => void run(() => session.api.unpin(pin.id))}>
          <Cross />
        </button>
      )}
    </li>
  );
}

/** addressOf is a link that may be followed: to the web, and to nothing that a page can be made to run. */
export function addressOf(url: string): { href: string; host: string } | null {
  try {
    const { protocol, href, host } = new URL(url);
    return protocol === "https:" || protocol === "http:" ? { href, host } : null;
  } catch {
    return null;
  }
}
