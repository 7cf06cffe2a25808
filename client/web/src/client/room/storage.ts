// A browser may forbid storage, and then throws as soon as a script touches it. These functions fall back to memory, which lasts
// as long as the page.

const memory = new Map<string, string>();

/** readStored returns a stored value, or null if there is none. */
export function readStored(key: string): string | null {
  try {
    return localStorage.getItem(key) ?? memory.get(key) ?? null;
  } catch {
    return memory.get(key) ?? null;
  }
}

/** store stores a value, or deletes it if it is null. It reports whether the value outlasts the page. */
export function store(key: string, value: string | null): boolean {
  memory.delete(key);
  try {
    if (value === null) localStorage.removeItem(key);
    else localStorage.setItem(key, value);
    return true;
  } catch {
    if (value !== null) memory.set(key, value);
    return false;
  }
}

/** This matches every key of ours except the settings of the device, so a new key belongs to the user by default. */
const personal = /^rotunda\.(?!(language|microphone|captions|replay|browserOffered|nearest .*)$)/;

/** whenCleared holds the functions that discard the user's data in memory, or in another store. */
export const whenCleared = new Set<() => void>();

/** clearStored deletes the user's values, except those with the given keys. With tabOnly, it leaves those that all tabs share. */
export function clearStored(except: readonly string[], tabOnly = false): void {
  const goes = (key: string) => personal.test(key) && !except.includes(key);
  for (const key of memory.keys()) if (goes(key)) memory.delete(key);
  try {
    const stores = tabOnly ? [sessionStorage] : [localStorage, sessionStorage];
    for (const storage of stores) for (const key of Object.keys(storage).filter(goes)) storage.removeItem(key);
  } catch {
    // the browser stores nothing
  }
  for (const discard of whenCleared) discard();
}

/** storedKeys returns the keys of all values that outlast the page. */
export function storedKeys(): string[] {
  try {
    return Object.keys(localStorage);
  } catch {
    return [];
  }
}

/** readJSON returns a stored JSON value, or undefined if there is none or it is damaged. */
export function readJSON<T>(key: string): T | undefined {
  try {
    return (JSON.parse(readStored(key) ?? "null") as T | null) ?? undefined;
  } catch {
    return undefined;
  }
}

/** hasStorage reports whether stored values outlast the page. */
export function hasStorage(): boolean {
  const stored = store("rotunda.probe", "");
  store("rotunda.probe", null);
  return stored;
}
