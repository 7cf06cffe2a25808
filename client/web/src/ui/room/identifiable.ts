import type { Session } from "../../client/room/session.ts";

/** identifiable reports whether the user may use actions that need an identity. A listener at a CDN becomes a guest with the first of them. */
export function identifiable({ me, shown }: Session): boolean {
  return me !== undefined || (shown.value.cached && shown.value.joined);
}
