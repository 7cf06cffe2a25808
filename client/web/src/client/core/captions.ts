import { matchLanguage } from "./language.ts";
import type { View } from "./view.ts";

/** Caption is one line of a room's captions. */
export interface Caption {
  /** Identifies the line. It stays the same while the text changes. */
  id: string;
  /** The line's language, as a BCP 47 tag. */
  lang: string;
  /** The value for the dir attribute of the element that shows the line. */
  dir: "rtl" | "auto";
  /** The speaker's user ID, or "" if it is unknown. */
  speaker: string;
  /** The speaker's name, or "" if it is unknown. */
  name: string;
  /** Plain text. Never render it as HTML. */
  text: string;
  /** False while the line is in progress. */
  final: boolean;
  /** Whether a machine produced the line. Label such lines. */
  machine: boolean;
  /** When the speech began, in RFC 3339 format. */
  start: string;
  /** When the speech ended, in RFC 3339 format. */
  end: string;
  /** Set if the line is a machine translation, which has replaced this original. Label such lines. */
  original?: Pick<Caption, "lang" | "dir" | "text" | "machine">;
}

/** CaptionState is an immutable snapshot of a room's captions in one language. Unchanged lines keep their identity. */
export interface CaptionState {
  /** The status is "idle" while there is no stream to read, for example before the room's first line and after its end. */
  status: "idle" | "connecting" | "live" | "reconnecting" | "failed";
  /** The selected language, or "" if the room has no captions yet. A line that has no translation is in its own language. */
  language: string;
  /** The most recent lines, oldest first. */
  lines: readonly Caption[];
  /** Set while the mesh's recognizer produces no lines, or while its translation into the selected language fails. */
  problem?: "recognizer" | "translation";
}

/** CaptionOptions selects the captions to read. */
export interface CaptionOptions {
  /**
   * The preferred languages, best first. The default is the browser's list. If the room has none of them, the client
   * uses the room's own language, or else its first caption language.
   */
  languages?: readonly string[];
}

export const noCaptions: CaptionState = { status: "idle", language: "", lines: [] };

/** The maximum number of lines in a CaptionState. */
export const historyMax = 200;

/** parseCaption decodes the data of a caption event. It returns null if the data is not a line. */
export function parseCaption(data: string): Caption | null {
  let fields: Record<string, unknown> | null;
  try {
    fields = JSON.parse(data) as Record<string, unknown> | null;
  } catch {
    return null;
  }
  if (typeof fields?.["id"] !== "string" || typeof fields["text"] !== "string") return null;
  const string = (name: string) => (typeof fields[name] === "string" ? fields[name] : "");
  const [lang, text] = [string("lang"), string("text")];
  const [final, machine] = [fields["final"] === true, fields["machine"] === true];
  const line = {
    id: string("id"),
    lang,
    dir: directionOf(lang),
    speaker: string("speaker"),
    name: string("name"),
    text,
    final,
    machine,
    start: string("start"),
    end: string("end"),
  };
  const original = fields["original"] as Record<string, unknown> | null | undefined;
  if (typeof original?.["lang"] !== "string" || typeof original["text"] !== "string") return line;
  return translated(
    { ...line, lang: original["lang"], dir: directionOf(original["lang"]), text: original["text"], machine: original["machine"] === true },
    lang,
    text,
  );
}

/** translated returns the machine translation of a line. */
export function translated(line: Caption, language: string, translation: string): Caption {
  const { lang, dir, text, machine } = line.original ?? line;
  return { ...line, lang: language, dir: directionOf(language), text: translation, machine: true, original: { lang, dir, text, machine } };
}

/** merge adds a line, or replaces the line with the same ID in place. A line without text is removed. */
export function merge(lines: readonly Caption[], line: Caption): readonly Caption[] {
  const known = lines.find(({ id }) => id === line.id);
  if (!known) return line.text === "" ? lines : [...lines, line].slice(-historyMax);
  if (line.text === "") return lines.filter((each) => each !== known);
  if (known.final && !line.final) return lines;
  if (known.original?.text === line.text && known.original.lang === line.lang) return lines; // an original that follows its translation
  return lines.map((each) => (each === known ? line : each));
}

/** startsTurn reports whether the line at index i has another speaker or source than the line before it. */
export function startsTurn(lines: readonly Caption[], i: number): boolean {
  return lines[i]?.speaker !== lines[i - 1]?.speaker || recognized(lines[i]) !== recognized(lines[i - 1]);
}

/** recognized reports whether a machine produced the line or, for a translation, its original. */
export function recognized(line: Caption | undefined): boolean {
  return (line?.original ?? line)?.machine === true;
}

/** captionLanguages returns the languages in which a room's captions can be read. */
export function captionLanguages(view: View | null): string[] {
  return [...new Set([...(view?.captions?.languages ?? []), ...(view?.captions?.translations ?? [])])];
}

/** uncaptioned returns the names of the speakers whose microphone is open without captions, in a room that relies on their devices. */
export function uncaptioned({ captions, participants, interpretation, state }: View): string[] {
  if (!captions?.devices || state !== "live") return [];
  const open = Object.entries(participants).filter(([user, { live, muted }]) => live && !muted && !Object.hasOwn(interpretation?.interpreters ?? {}, user));
  return open.filter(([, { captioned }]) => !captioned).map(([, { name }]) => name);
}

/** pickLanguage returns the match for the first preference that has one. It falls back to the first available language, or "". */
export function pickLanguage(preferred: readonly string[], available: readonly string[]): string {
  for (const each of preferred) {
    const found = matchLanguage(available, each);
    if (found) return found;
  }
  return available[0] ?? "";
}

/** languageName returns a language's name in that language, or the tag if the browser has no name for it. */
export function languageName(tag: string): string {
  try {
    const name = new Intl.DisplayNames([tag], { type: "language" }).of(tag) ?? tag;
    return name.replace(/^./u, (first) => (/\p{Script=Georgian}/u.test(first) ? first : first.toLocaleUpperCase(tag)));
  } catch {
    return tag;
  }
}

/**
 * directionOf returns "rtl" for a right-to-left language, so that a line keeps its direction if it starts with a Latin
 * name. Other lines get "auto", because captioning software often sends its default language with any text.
 */
export function directionOf(tag: string): Caption["dir"] {
  try {
    return /^(Arab|Hebr|Thaa|Syrc|Nkoo|Adlm|Rohg)$/.test(new Intl.Locale(tag).maximize().script ?? "") ? "rtl" : "auto";
  } catch {
    return "auto";
  }
}
