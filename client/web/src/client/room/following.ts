import { Store } from "../core/store.ts";
import type { Interests, Saved } from "../push/storage.ts";
import { changesChannel, storage } from "../push/storage.ts";

/**
 * following holds the hosts that the user follows, the rooms with a reminder, and whether this browser has a push
 * subscription. The lists are empty until `loaded` is true. They reflect changes by other tabs and by the service worker.
 */
export const following = new Store<Interests & { subscribed: boolean; loaded: boolean }>({ hosts: [], rooms: [], subscribed: false, loaded: false });

/** showFollowing publishes a record. An unchanged list keeps its identity, so effects that depend on it do not run again. */
export function showFollowing(saved: Saved): void {
  const stable = (kind: keyof Interests) => (saved[kind].join() === following.value[kind].join() ? following.value[kind] : saved[kind]);
  following.set({ hosts: stable("hosts"), rooms: stable("rooms"), subscribed: saved.endpoint !== undefined, loaded: true });
}

if (typeof document !== "undefined") {
  // an open channel would keep a Node.js process alive
  const reload = () => void storage.load().then(showFollowing);
  changesChannel()?.addEventListener("message", reload);
  reload();
}
