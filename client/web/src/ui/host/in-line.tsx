import type { JSX } from "preact";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useStore } from "../shared/hooks.ts";

/** InLine shows the host and co-hosts how many listeners are waiting for a place. It is not a live region, because the number changes often. */
export function InLine({ session }: { session: Session }): JSX.Element | null {
  const n = useStore(session.presence, (presence) => presence.inLine);
  if (n === 0) return null;
  return (
    <p class="in-line">
      <strong>{text.host.inLine({ n })}</strong> {text.host.inLineLead}
    </p>
  );
}
