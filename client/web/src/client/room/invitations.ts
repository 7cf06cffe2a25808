import { isPrivate } from "../core/place.ts";
import { Problem } from "../core/problem.ts";
import { readStored, store, storedKeys } from "./storage.ts";

const nameOf = (room: string): string => `rotunda.invitation.${room}`;

/** keepInvitation stores the invitation key of a private room that this browser has opened or created. */
export function keepInvitation(room: string, key: string): void {
  store(nameOf(room), key);
}

/** The keys from links that a node has refused during this visit. */
const refused = new Set<string>();

/** invitationTo returns the key to send for a room: that of the open link, unless it has been refused, or else the stored one. */
export function invitationTo(room: string, linked: string): string {
  return (!refused.has(linked) && linked) || loadInvitation(room);
}

/**
 * tryInvitation handles the key of an opened link, which may be cut off or revoked. It replaces a stored key only after read has
 * succeeded with the new key alone. It resolves to true if the node has refused the key, so that the stored one applies.
 */
export async function tryInvitation(room: string, key: string, read: () => Promise<unknown>): Promise<boolean> {
  const stored = loadInvitation(room);
  if (key === "" || key === stored || refused.has(key)) return false;
  try {
    if (stored !== "") await read(); // a first key is stored at once, because it must survive a sign-in
    keepInvitation(room, key);
  } catch (error) {
    if (error instanceof Problem && error.status === 404) refused.add(key);
  }
  return refused.has(key);
}

/** loadInvitation returns the key for a room, or "" if there is none. */
export function loadInvitation(room: string): string {
  return readStored(nameOf(room)) ?? "";
}

/** privateRooms returns the private rooms that this browser has opened or created. */
export function privateRooms(): string[] {
  return storedKeys()
    .flatMap((key) => (key.startsWith(nameOf("")) ? [key.slice(nameOf("").length)] : []))
    .filter(isPrivate);
}
