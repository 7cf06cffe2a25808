import type { Summary } from "./api.ts";

/** One page of a room listing. */
export interface Page {
  rooms: readonly Summary[];
  total: number; // rooms on all pages
  next: string; // cursor of the next page; "" on the last page
  tag: string; // ETag of this page
}

/** roomsOf returns the rooms of all pages without duplicates. A room can move between pages while a listing is read. */
export function roomsOf(pages: readonly Page[]): Summary[] {
  const rooms = new Map<string, Summary>();
  for (const room of pages.flatMap((page) => page.rooms)) if (!rooms.has(room.id)) rooms.set(room.id, room);
  return [...rooms.values()];
}

/** pagesWith returns the indexes of the first and last page that contain any of the rooms, or [0, 0] if none does. */
export function pagesWith(pages: readonly Page[], rooms: ReadonlySet<string>): [first: number, last: number] {
  const having = pages.flatMap((page, i) => (page.rooms.some(({ id }) => rooms.has(id)) ? [i] : []));
  return [having[0] ?? 0, having.at(-1) ?? 0];
}

/** replaced returns the pages with page i replaced. If the new page is the last one, later pages are dropped. */
export function replaced(pages: readonly Page[], i: number, page: Page): Page[] {
  return [...pages.slice(0, i), page, ...(page.next === "" ? [] : pages.slice(i + 1))];
}
