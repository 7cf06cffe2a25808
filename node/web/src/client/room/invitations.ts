/** Keys of private rooms' invitation links that this browser has opened or created, by room. The map covers browsers without storage. */
const keys = new Map<string, string>();

const nameOf = (room: string): string => `rotunda.invitation.${room}`;

export function keepInvitation(room: string, key: string): void {
  keys.set(room, key);
  try {
    localStorage.setItem(nameOf(room), key);
  } catch {
    // the key lasts as long as the page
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
