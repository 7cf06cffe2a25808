/**
 * The invitation keys of private rooms that this browser has opened or created, by room. This in-memory copy serves
 * browsers without storage.
 */
const keys = new Map<string, string>();

const nameOf = (room: string): string => `rotunda.invitation.${room}`;

export function keepInvitation(room: string, key: string): void {
  keys.set(room, key);
  try {
    localStorage.setItem(nameOf(room), key);
  } catch {
    // without storage, the key is kept only until the page closes
  }
}

/** loadInvitation returns the key for a room, or "" if there is none. */
export function loadInvitation(room: string): string {
  try {
    return keys.get(room) ?? localStorage.getItem(nameOf(room)) ?? "";
  } catch {
    return "";
  }
}
