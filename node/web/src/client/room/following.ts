import { Store } from "../core/store.ts";
import type { Interests, Saved } from "../push/storage.ts";
import { changesChannel, storage, toggled } from "../push/storage.ts";

/**
 * following holds the hosts that the user follows and the rooms with a reminder. It needs neither an identity nor push
 * permission. The lists are empty until `loaded` is true. They reflect changes by other tabs and by the service worker.
 */
export const following = new Store<Interests & { loaded: boolean }>({ hosts: [], rooms: [], loaded: false });

/** show publishes a record. An unchanged list keeps its identity, so effects that depend on it do not run again. */
function show(saved: Saved): void {
  const stable = (kind: keyof Interests) => (saved[kind].join() === following.value[kind].join() ? following.value[kind] : saved[kind]);
  following.set({ hosts: stable("hosts"), rooms: stable("rooms"), loaded: true });
}

/** setInterest adds or removes a host or a room on this device. Notifications.sync sends the change to the mesh. */
export async function setInterest(kind: keyof Interests, id: string, wanted: boolean): Promise<void> {
  show(await storage.update((saved) => ({ ...saved, [kind]: toggled(saved[kind], id, wanted) })));
}

if (typeof document !== "undefined") { // an open channel would keep a Node.js process alive
  const reload = () => void storage.load().then(show);
  new BroadcastChannel(changesChannel).addEventListener("message", reload);
  reload();
}
