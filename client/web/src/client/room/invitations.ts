import { readStored, store } from "./storage.ts";

const nameOf = (room: string): string => `rotunda.invitation.${room}`;

/** keepInvitation stores the invitation key of a private room that this browser has opened or created. */
export function keepInvitation(room: string, key: string): void {
  store(nameOf(room), key);
}

/** loadInvitation returns the key for a room, or "" if there is none. */
export function loadInvitation(room: string): string {
  return readStored(nameOf(room)) ?? "";
}
