import type { Role, View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { actsFor } from "./own-shows.ts";

/** ownerOf returns the room's owner, which is its show, or else the host unless a stand-in has taken over. */
export const ownerOf = (view: View): string => view.show ?? view.standIn?.for ?? view.host;

/** ownsRoom reports whether the user owns the room, or is on the team of its show. */
export const ownsRoom = ({ me }: Session, view: View): boolean => actsFor(me, ownerOf(view));

/** lastingRole returns the role that counts for changes which outlast the room. For a stand-in, it is their earlier role. */
export function lastingRole({ role, shown }: Session): Role {
  return role === "host" ? (shown.value.view?.standIn?.role ?? role) : role;
}

/** invites reports whether the user manages the invitations of a private room. Only its host and co-hosts receive its admission. */
export const invites = (view: View): boolean => view.admission !== undefined;

/** admits reports whether the user can change who finds and enters an ended room. */
export const admits = (session: Session, view: View): boolean => invites(view) || (ownsRoom(session, view) && !view.cancelled);
