import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Page } from "../client/core/operator.ts";
import type { Polled } from "./hooks.ts";
import { usePoll } from "./hooks.ts";

/**
 * usePages polls the first pages of a list, and reloads them when refresh changes. It also returns a button that adds the
 * next page, or null at the end of the list, and the other fields of the first page.
 */
export function usePages<T, Extra = unknown>(
  key: string,
  load: (cursor: string) => Promise<Page<T> & Extra>,
  { intervalMs = 3_000, refresh = "" } = {},
): [Polled<T[]>, JSX.Element | null, Extra | undefined] {
  const [wanted, setWanted] = useState({ key, pages: 1 });
  const pages = wanted.key === key ? wanted.pages : 1;
  const loadAll = async (): Promise<Page<T> & Extra> => {
    let all = await load("");
    for (let loaded = 1; loaded < pages && all.next !== ""; loaded++) {
      const page = await load(all.next);
      all = { ...all, items: [...all.items, ...page.items], next: page.next };
    }
    return all;
  };
  const { data, ...rest } = usePoll(key, intervalMs, loadAll, `${pages} ${refresh}`);
  const more = (
    <button type="button" class="plain more" onClick={() => setWanted({ key, pages: pages + 1 })}>
      Show more
    </button>
  );
  return [data ? { ...rest, data: data.items } : rest, data?.next ? more : null, data];
}
