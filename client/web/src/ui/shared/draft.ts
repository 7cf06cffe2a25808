import { useState } from "preact/hooks";
import { whenCleared } from "../../client/room/storage.ts";

const drafts = new Map<string, object>();

/** discardDrafts forgets what the user has typed into all forms. */
export const discardDrafts = (): void => drafts.clear();
whenCleared.add(discardDrafts);

/**
 * useDraft holds all fields of a form, and keeps the changed ones when the form is closed and opened again. The others are read from blank
 * at each opening, so a draft does not undo another user's edit. key names the form and what it is about. Call discard when the form
 * has been sent, or when the user presses Cancel.
 */
export function useDraft<T extends object>(key: string, blank: () => T): [draft: T, change: (fields: Partial<T>) => void, discard: () => void] {
  const [initial] = useState(blank);
  const [, render] = useState({});
  const change = (fields: Partial<T>) => {
    const all = Object.entries({ ...drafts.get(key), ...fields });
    drafts.set(key, Object.fromEntries(all.filter(([name, value]) => value !== initial[name as keyof T])));
    render({});
  };
  const discard = () => {
    drafts.delete(key);
    render({});
  };
  return [{ ...initial, ...drafts.get(key) }, change, discard];
}
