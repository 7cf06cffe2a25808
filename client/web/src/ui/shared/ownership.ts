import type { Role, View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";

/** ownerOf returns the room's owner, who is the host unless a stand-in has taken over. */
export const ownerOf = (view: View): string => view.standIn?.for ?? view.host;

/** lastingRole returns the role that counts for changes which outlast the room. For a stand-in, it is their earlier role. */
export function lastingRole({ role, shown }: Session): Role {
  return role === "host" ? (shown.value.view?.standIn?.role ?? role) : role;
}

/** invites reports whether the user manages the invitations of a private room. Only its host and co-hosts receive its admission. */
export const invites = (view: View): boolean => view.admission !== undefined;

/** admits reports whether the user can change who finds and enters an ended room. */
export const admits = (session: Session, view: View): boolean => invites(view) || (ownerOf(view) === session.me && !view.cancelled);
