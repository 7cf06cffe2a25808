import { useState } from "preact/hooks";
import { whenCleared } from "../../client/room/storage.ts";

const drafts = new Map<string, object>();
whenCleared.add(() => drafts.clear());

/**
 * useDraft holds all fields of a form, and keeps them when the form is closed and opened again. key names the form and what it is about.
 * Call discard when the form has been sent or cancelled.
 */
export function useDraft<T extends object>(key: string, blank: () => T): [draft: T, change: (fields: Partial<T>) => void, discard: () => void] {
  const [initial] = useState(blank);
  const [, render] = useState({});
  const current = () => (drafts.get(key) as T | undefined) ?? initial;
  const change = (fields: Partial<T>) => {
    drafts.set(key, { ...current(), ...fields });
    render({});
  };
  const discard = () => {
    drafts.delete(key);
    render({});
  };
  return [current(), change, discard];
}
