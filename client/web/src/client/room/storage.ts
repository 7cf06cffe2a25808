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

/** deleteStored deletes the values whose keys match. */
export function deleteStored(keys: RegExp): void {
  for (const key of memory.keys()) if (keys.test(key)) memory.delete(key);
  try {
    for (const storage of [localStorage, sessionStorage]) for (const key of Object.keys(storage)) if (keys.test(key)) storage.removeItem(key);
  } catch {
    // the browser stores nothing
  }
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
