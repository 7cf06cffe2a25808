import { languageName } from "../client/core/captions.ts";
import { sameLanguage } from "../client/core/language.ts";
import { locale } from "./text.ts";

/** localName returns a language's name in the page's language, for use in a sentence. */
export function localName(tag: string): string {
  try {
    return new Intl.DisplayNames([locale], { type: "language" }).of(tag) ?? tag;
  } catch {
    return tag;
  }
}

/** offeredName returns a language's own name, for a sentence that offers it to its speakers. */
export function offeredName(tag: string): string {
  return sameLanguage(tag, locale) ? localName(tag) : languageName(tag);
}

/** bothNames returns a language's name in the page's language, followed by its own name if that differs. */
export function bothNames(tag: string): string {
  const local = localName(tag).replace(/^./u, (first) => first.toLocaleUpperCase(locale));
  return local === languageName(tag) ? local : `${local} · \u2068${languageName(tag)}\u2069`;
}
