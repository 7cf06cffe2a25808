import { isPrivate } from "../core/place.ts";
import { readStored, store, storedKeys } from "./storage.ts";

const nameOf = (room: string): string => `rotunda.invitation.${room}`;

/** keepInvitation stores the invitation key of a private room that this browser has opened or created. */
export function keepInvitation(room: string, key: string): void {
  store(nameOf(room), key);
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
