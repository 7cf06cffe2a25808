// The page and the service worker share one list of followed hosts and reminders. It is in IndexedDB, because a service
// worker cannot use localStorage.

/** The hosts that a user follows, and the rooms for which the user wants a reminder. */
export interface Interests {
  hosts: readonly string[];
  rooms: readonly string[];
}

/** The stored record. Its interests are a cache of those that the mesh stores for the user. */
export interface Saved extends Interests {
  user?: string;
  token?: string; // the user's last token, for the service worker
  endpoint?: string | undefined; // of the push subscription that the mesh has accepted for the user
  language?: string; // of notifications and the offline page
  product?: string; // the service's name
}

/** Storage reads and changes the record. */
export interface Storage {
  load(): Promise<Saved>;
  /** Applies a change atomically and returns the new record. */
  update(change: (saved: Saved) => Saved): Promise<Saved>;
}

/** changesChannel opens the channel on which each change is announced. It returns undefined if the browser forbids storage. */
export function changesChannel(): BroadcastChannel | undefined {
  try {
    return new BroadcastChannel("rotunda.following");
  } catch {
    return undefined;
  }
}

const storeName = "following";
const recordKey = "saved";

/** The last known record. It replaces the database if the browser forbids storage. */
let memory: Saved = { hosts: [], rooms: [] };

/** Runs one transaction. Each opens its own connection, because Safari closes those of a suspended page. */
function transact(change?: (saved: Saved) => Saved): Promise<Saved> {
  return new Promise((resolve, reject) => {
    const opening = indexedDB.open("rotunda.following", 1);
    opening.addEventListener("upgradeneeded", () => opening.result.createObjectStore(storeName));
    opening.addEventListener("error", () => reject(opening.error));
    opening.addEventListener("success", () => {
      const transaction = opening.result.transaction(storeName, change ? "readwrite" : "readonly");
      const store = transaction.objectStore(storeName);
      const reading = store.get(recordKey);
      let saved = memory;
      reading.addEventListener("success", () => {
        saved = { hosts: [], rooms: [], ...(reading.result as Partial<Saved> | undefined) };
        if (change) store.put((saved = change(saved)), recordKey);
      });
      transaction.addEventListener("complete", () => resolve(saved));
      transaction.addEventListener("abort", () => reject(transaction.error));
      opening.result.close(); // takes effect after the transaction
    });
  });
}

/** storage is the browser's record. */
export const storage: Storage = {
  async load() {
    return (memory = await transact().catch(() => memory));
  },
  async update(change) {
    const saved = (memory = await transact(change).catch(() => change(memory)));
    const channel = changesChannel();
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no target origin
    channel?.postMessage(null);
    channel?.close();
    return saved;
  },
};
