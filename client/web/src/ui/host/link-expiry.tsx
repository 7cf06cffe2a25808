import type { JSX } from "preact";
import { claimsOf } from "../../client/core/api.ts";
import { hostLinkPrefix, linkExpiry } from "../../text/link-expiry.ts";
import { useApp, useStore } from "../shared/hooks.ts";

/** How long before its expiry a link for hosting is reported. */
const warningMs = 3 * 24 * 3_600_000;

/** LinkExpiry warns a host whose link expires before a room starts, or soon after. Without startsAt, the room starts now. */
export function LinkExpiry({ startsAt }: { startsAt: string | null | undefined }): JSX.Element | null {
  const app = useApp();
  const { user, expires, room } = claimsOf(useStore(app.state).identity?.token ?? "");
  const start = Math.max(app.clock.now, Date.parse(startsAt ?? "") || 0);
  if (!user.startsWith(hostLinkPrefix) || room !== "" || expires * 1000 > start + warningMs) return null;
  return <p role="status">{linkExpiry(expires)}</p>;
}
