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
}

/** CaptionState is an immutable snapshot of a room's captions in one language. Unchanged lines keep their identity. */
export interface CaptionState {
  /** The status is "idle" while there is no stream to read, for example before the room's first line and after its end. */
  status: "idle" | "connecting" | "live" | "reconnecting" | "failed";
  /** The language of the lines, or "" if the room has no captions yet. */
  language: string;
  /** The most recent lines, oldest first. */
  lines: readonly Caption[];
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
  return {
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
}

/** merge adds a line, or replaces the line with the same ID in place. A line without text is removed. */
export function merge(lines: readonly Caption[], line: Caption): readonly Caption[] {
  const known = lines.find(({ id }) => id === line.id);
  if (!known) return line.text === "" ? lines : [...lines, line].slice(-historyMax);
  if (line.text === "") return lines.filter((each) => each !== known);
  if (known.final && !line.final) return lines;
  return lines.map((each) => (each === known ? line : each));
}

/** startsTurn reports whether the line at index i has another speaker or source than the line before it. */
export function startsTurn(lines: readonly Caption[], i: number): boolean {
  return lines[i]?.speaker !== lines[i - 1]?.speaker || lines[i]?.machine !== lines[i - 1]?.machine;
}

/**
 * pickLanguage returns the available language that best matches the first possible preference: the same tag, a less
 * specific one, or another with the same primary language. It falls back to the first available language, or "".
 */
export function pickLanguage(preferred: readonly string[], available: readonly string[]): string {
  for (const each of preferred) {
    const subtags = each.toLowerCase().split(/[-_]/);
    for (let n = subtags.length; n > 0; n--) {
      const found = available.find((tag) => tag.toLowerCase() === subtags.slice(0, n).join("-"));
      if (found) return found;
    }
    const related = available.find((tag) => tag.startsWith(`${subtags[0]}-`));
    if (related) return related;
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
