import type en from "./messages/en.ts";
import { matchLanguage, sameLanguage } from "../client/core/language.ts";
import { nameMark, withoutMarks } from "./marks.ts";

/** The plural categories of Unicode (UTS #35); every language has `other`. */
type Category = "zero" | "one" | "two" | "few" | "many" | "other";

/** A message that is chosen by a number. */
export type Plural = { other: string } & Partial<Record<Category, string>>;

/** Catalogue is everything the client says in one language: the shape of the English one, with any words. */
export type Catalogue = Words<typeof en>;
type Words<T> = { readonly [K in keyof T]: T[K] extends string ? string : T[K] extends { readonly other: string } ? Readonly<Plural> : Words<T[K]> };

/** Names of what a message leaves open. */
type Open<S extends string> = S extends `${string}{${infer Name}}${infer Rest}` ? Name | Open<Rest> : never;
type Args<S extends string> = { readonly [Name in Open<S>]: Name extends "n" ? number : string | number };

/** Text is a catalogue in use: a message is a string, or a function of what it leaves open. */
export type Text = Said<typeof en>;
type Said<T> = {
  readonly [K in keyof T]: T[K] extends string
    ? [Open<T[K]>] extends [never] ? string : (args: Args<T[K]>) => string
    : T[K] extends { readonly other: infer S extends string } ? (args: Args<S> & { readonly n: number }) => string
    : Said<T[K]>;
};

/** Letters of scripts that are written from right to left (UAX #9: R and AL), and nothing that only looks at neighbours. */
export const rightToLeft = /[\u0590-\u08ff\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;
export const isolate = (value: string) => `\u2068${value}\u2069`;

/**
 * inUse compiles a catalogue. What is filled in is set apart from the sentence around it (UAX #9, isolates) wherever their
 * directions may differ, so that a name can neither turn the sentence round nor be turned by it. Numbers are written as the
 * reader's locale has them. The product's name is replaced in messages that have no placeholders. If marksNames is set, nameMark
 * surrounds the names of users.
 */
export function inUse(catalogue: Catalogue, language: string, locale = language, product = "Rotunda", marksNames = false): Text {
  const plurals = new Intl.PluralRules(language);
  const numbers = new Intl.NumberFormat(locale);
  const mirrored = directionOf(language) === "rtl";
  const fill = (message: string, args: Record<string, string | number>) =>
    message.replaceAll(/\{(\w+)\}/g, (open, name: string) => {
      const value = args[name];
      if (value === undefined) return open;
      if (typeof value === "number") return numbers.format(value);
      const shown = mirrored !== rightToLeft.test(value) || (mirrored && /[A-Za-z]/.test(value)) ? isolate(value) : value;
      return marksNames && /^(names?|host|owner)$/.test(name) ? nameMark + withoutMarks(shown) + nameMark : shown;
    });
  const walk = (part: unknown): unknown => {
    if (typeof part === "string") return part.includes("{") ? (args: Record<string, string | number>) => fill(part, args) : part.replaceAll("Rotunda", () => product);
    const entries = part as Record<string, unknown>;
    if (typeof entries["other"] === "string") {
      const forms = entries as unknown as Plural;
      return (args: Record<string, string | number> & { n: number }) => fill(forms[plurals.select(args.n)] ?? forms.other, args);
    }
    return Object.fromEntries(Object.entries(entries).map(([key, value]) => [key, walk(value)]));
  };
  return walk(catalogue) as Text;
}

/** directionOf is how a language that we have is written. */
export function directionOf(language: string): "ltr" | "rtl" {
  return /^(ar|fa|he|ur)\b/.test(language) ? "rtl" : "ltr";
}

/** The languages that there are, by their own names. */
export const languages = {
  en: "English",
  es: "Español",
  pt: "Português",
  fr: "Français",
  de: "Deutsch",
  tr: "Türkçe",
  ru: "Русский",
  ar: "العربية",
  hi: "हिन्दी",
  id: "Bahasa Indonesia",
  ja: "日本語",
  "zh-Hans": "简体中文",
  "zh-Hant": "繁體中文",
} as const;

export type Language = keyof typeof languages;

/** pick returns the first wanted language that the page has, or English. For example, zh-TW finds zh-Hant, and zh finds zh-Hans. */
export function pick(wanted: readonly (string | null | undefined)[]): Language {
  for (const tag of wanted) {
    const language = matchLanguage(Object.keys(languages), tag ?? "");
    if (language) return language as Language;
  }
  return "en";
}

/** localeOf returns the locale for dates, times and numbers: the user's regional variant of the language, if the browser lists one. */
export function localeOf(language: Language, wanted: readonly string[]): string {
  return wanted.find((tag) => sameLanguage(tag, language)) ?? language;
}
