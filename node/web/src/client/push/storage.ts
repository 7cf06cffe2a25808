// The page and the service worker share one record of what the user follows. It is in IndexedDB, because a service
// worker cannot use localStorage.

/** The hosts that the user follows and the rooms for which the user wants a reminder, oldest first. */
export interface Interests {
  hosts: readonly string[];
  rooms: readonly string[];
}

/** What the mesh has accepted for one push subscription. */
export interface Registration extends Interests {
  endpoint: string;
  checkedAt: number; // when all interests were last sent, in ms since the epoch
}

/** The stored record. */
export interface Saved extends Interests {
  registration?: Registration;
  language?: string; // of notifications and the offline page
  product?: string; // the service's name
}

/** Storage reads and changes the record. */
export interface Storage {
  load(): Promise<Saved>;
  /** Applies a change atomically and returns the new record. */
  update(change: (saved: Saved) => Saved): Promise<Saved>;
}

/** The BroadcastChannel on which each change is announced. */
export const changesChannel = "rotunda.following";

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
    const channel = new BroadcastChannel(changesChannel);
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no target origin
    channel.postMessage(null);
    channel.close();
    return saved;
  },
};

/** toggled returns the list with or without an item. */
export function toggled(list: readonly string[], item: string, included: boolean): readonly string[] {
  if (list.includes(item) === included) return list;
  return included ? [...list, item] : list.filter((each) => each !== item);
}
