import { readStored, store } from "../client/room/storage.ts";
import type { Catalogue, Language, Text } from "./catalogue.ts";
import { directionOf, inUse, isolate, localeOf, pick, rightToLeft } from "./catalogue.ts";

/** text is what the client says, in the person's language. It is there after the first speak and changes with the next; whoever shows it draws again then. */
export let text: Text;
/** language is the one that text is in. */
export let language: Language = "en";
/** locale is how its reader writes dates, times and numbers. */
export let locale = "en";

/** A language file. The build moves the messages that the first screens do not use behind `rest` (see messages.mjs). */
interface LanguageFile {
  default: Catalogue;
  rest?: () => Promise<{ default: Record<string, object> }>;
}

/** The file of the current language, and whether any on-demand part of the page has asked for all messages. */
let current: LanguageFile | undefined;
let allWanted = false;
let marksNames = false;

/** markNames makes the messages of every later call of speak mark their names; see nameMark. */
export function markNames(): void {
  marksNames = true;
}

/** A language comes when it is wanted. */
const catalogues: Record<Language, () => Promise<LanguageFile>> = {
  en: () => import("./messages/en.ts"),
  es: () => import("./messages/es.json"),
  pt: () => import("./messages/pt.json"),
  fr: () => import("./messages/fr.json"),
  ar: () => import("./messages/ar.json"),
  hi: () => import("./messages/hi.json"),
  id: () => import("./messages/id.json"),
  de: () => import("./messages/de.json"),
  tr: () => import("./messages/tr.json"),
  ru: () => import("./messages/ru.json"),
  ja: () => import("./messages/ja.json"),
  "zh-Hans": () => import("./messages/zh-Hans.json"),
  "zh-Hant": () => import("./messages/zh-Hant.json"),
};

const key = "rotunda.language";

/** wanted is the language that the person chose here, or the first of the browser's that there is. */
export function wanted(): Language {
  return pick([readStored(key), ...navigator.languages]);
}

/** speak goes over to a language. It rejects where its messages cannot be loaded; everything then stays as it was. `tags` are the browser's. */
export async function speak(next: Language, tags: readonly string[] = navigator.languages): Promise<void> {
  const file = await catalogues[next]();
  const catalogue = allWanted ? await complete(file) : file.default;
  current = file;
  locale = localeOf(next, tags);
  text = inUse(catalogue, next, locale, productName(), marksNames);
  language = next;
  document.documentElement.lang = next;
  document.documentElement.dir = directionOf(next);
}

/** loadAllText loads the messages that only on-demand parts of the page use. Such a part must wait for it before it renders. */
export async function loadAllText(): Promise<void> {
  allWanted = true;
  const file = current;
  if (!file) return;
  const catalogue = await complete(file);
  if (file === current) text = inUse(catalogue, language, locale, productName(), marksNames); // otherwise speak has loaded another language in full
}

async function complete({ default: first, rest }: LanguageFile): Promise<Catalogue> {
  const all: Record<string, unknown> = { ...first };
  for (const [name, section] of Object.entries((await rest?.())?.default ?? {})) all[name] = { ...(all[name] as object | undefined), ...section };
  return all as Catalogue;
}

/** productName returns the name that the operator has configured, if any. */
export function productName(): string | undefined {
  return document.querySelector<HTMLMetaElement>('meta[name="application-name"]')?.content;
}

/** remember keeps a choice on this device. */
export function remember(next: Language): void {
  store(key, next);
}

/** chosenElsewhere calls then when the person chooses another language in another tab: one choice holds for all of them. */
export function chosenElsewhere(then: (next: Language) => void): void {
  window.addEventListener("storage", (event) => {
    if (event.key === key && event.newValue !== null && pick([event.newValue]) !== language) then(pick([event.newValue]));
  });
}

/** ago says how long ago a time was, in words: "12 minutes ago". Empty for a time that cannot be read. */
export function ago(time: string | null | undefined, now: number, style: "long" | "short" = "long"): string {
  const then = Date.parse(time ?? "");
  return Number.isNaN(then) ? "" : relative(Math.min(then, now), now, style);
}

/** relative describes a time relative to now. It counts calendar days, so that "tomorrow" always means the next date. */
function relative(then: number, now: number, style: "long" | "short" = "long"): string {
  const seconds = (then - now) / 1000;
  const format = new Intl.RelativeTimeFormat(locale, { numeric: "auto", style });
  const size = Math.abs(seconds);
  if (size < 60) return format.format(0, "second");
  if (size < 3600) return format.format(Math.trunc(seconds / 60), "minute");
  if (size < 86_400) return format.format(Math.trunc(seconds / 3600), "hour");
  const midnight = (time: number) => new Date(time).setHours(0, 0, 0, 0);
  return format.format(Math.round((midnight(then) - midnight(now)) / 86_400_000), "day");
}

/** when is a time to come, in the zone of whoever reads it: "Thu, 26 Nov, 20:00 (in 3 hours)". */
export function when(time: string | null | undefined, now: number): string {
  const then = Date.parse(time ?? "");
  if (Number.isNaN(then)) return "";
  const date = new Intl.DateTimeFormat(locale, { weekday: "short", day: "numeric", month: "short", hour: "numeric", minute: "2-digit", timeZoneName: "short" });
  const seconds = (then - now) / 1000;
  return seconds > 60 ? `${date.format(then)} (${relative(then, now)})` : date.format(then);
}

/** day formats the date of a time, such as "Nov 26, 2026". It returns "" for an invalid time. */
export function day(time: string | null | undefined): string {
  const then = Date.parse(time ?? "");
  return Number.isNaN(then) ? "" : new Intl.DateTimeFormat(locale, { dateStyle: "medium" }).format(then);
}

/** clock is a time of day. */
export function clock(time: string): string {
  const then = Date.parse(time);
  return Number.isNaN(then) ? "" : new Intl.DateTimeFormat(locale, { timeStyle: "medium" }).format(then);
}

/** span is a length of time as a clock shows it: "1:05". */
export function span(seconds: number): string {
  const whole = Math.max(0, Math.round(seconds));
  const two = new Intl.NumberFormat(locale, { minimumIntegerDigits: 2, useGrouping: false });
  const one = new Intl.NumberFormat(locale, { useGrouping: false });
  return whole < 3600
    ? `${one.format(Math.floor(whole / 60))}:${two.format(whole % 60)}`
    : `${one.format(Math.floor(whole / 3600))}:${two.format(Math.floor(whole / 60) % 60)}:${two.format(whole % 60)}`;
}

/** list joins names: "a, b, and c". It isolates each name that could change the direction of the list. */
export function list(names: readonly string[]): string {
  const isolated = names.map((name) => (directionOf(language) === "rtl" || rightToLeft.test(name) ? isolate(name) : name));
  return new Intl.ListFormat(locale, { type: "conjunction" }).format(isolated);
}

/** count is a number as the language writes it. */
export function count(n: number): string {
  return new Intl.NumberFormat(locale).format(n);
}

/** percent is a share of one. */
export function percent(share: number): string {
  return new Intl.NumberFormat(locale, { style: "percent", maximumFractionDigits: 0 }).format(share);
}
