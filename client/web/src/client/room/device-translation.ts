// Translates captions with the browser's Translator API, which works on the device. The page and the embedded player share it.
import type { Caption, CaptionState } from "../core/captions.ts";
import { translated } from "../core/captions.ts";
import { sameLanguage } from "../core/language.ts";

interface Translator {
  translate(text: string, options: { signal: AbortSignal }): Promise<string>;
}

type Pair = Record<"sourceLanguage" | "targetLanguage", string>;

interface TranslatorClass {
  availability(pair: Pair): Promise<"unavailable" | "downloadable" | "downloading" | "available">;
  /** Aborting signal also destroys the translator. */
  create(options: Pair & { signal: AbortSignal }): Promise<Translator>;
}

/** How long one line may take, and how long the download of a model. */
const [lineMs, downloadMs] = [10_000, 300_000];
/** How many of the latest lines are translated. */
const linesMax = 30;

/** Source is the state of the translation from one language. "downloadable" needs a user gesture, and "available" does not. */
interface Source {
  at: "unavailable" | "downloadable" | "available" | "loading" | "ready" | "failed";
  translator?: Translator;
}

/** Reading holds the captions that are shown to the user. */
export interface Reading extends CaptionState {
  /** The language that this device adds to the room's, or "". */
  extra: string;
  /** Set while the user would read extra, but its model is not on this device yet. */
  download?: "offered" | "running";
}

/** modelTag returns a language as translation models name it: without a region, and with a script only for Traditional Chinese. */
function modelTag(tag: string): string {
  try {
    const { language, script } = new Intl.Locale(tag).maximize();
    return /^und\b/.test(tag) ? "" : language === "zh" && script === "Hant" ? "zh-Hant" : language === "nb" ? "no" : language;
  } catch {
    return "";
  }
}

/** DeviceTranslation adds the browser's first language to a room that lacks it. It translates final lines, and never a translation. */
export class DeviceTranslation {
  readonly #api = (globalThis as { Translator?: TranslatorClass }).Translator;
  readonly #target: string;
  readonly #changed: () => void;
  readonly #sources = new Map<string, Source>();
  readonly #results = new WeakMap<Caption, Caption>(); // a line that has failed maps to itself
  readonly #closed = new AbortController();
  #busy = false;
  #failing = false;

  /** changed is called when read may have another result. */
  constructor(target: string, changed: () => void) {
    this.#target = modelTag(target);
    this.#changed = changed;
  }

  /** read returns the lines to show, and starts the work that they need. offered are the room's languages, and choice is the user's, or "". */
  read(state: CaptionState, offered: readonly string[], choice: string): Reading {
    const target = this.#target;
    if (!this.#api || target === "" || offered.some((tag) => sameLanguage(tag, target))) return { ...state, extra: "" };
    const languages = state.lines.length > 0 ? state.lines.slice(-linesMax).map((line) => (line.original ?? line).lang) : [state.language];
    const sources = [...new Set(languages)].map((tag) => [modelTag(tag), this.#source(modelTag(tag))] as const);
    const has = (...states: Array<Source["at"]>) => sources.some(([, { at }]) => states.includes(at));
    if (sources.every(([, { at }]) => at === "unavailable")) return { ...state, extra: "" };
    if (!sameLanguage(choice, target) && offered.some((tag) => sameLanguage(tag, choice))) return { ...state, extra: target };
    for (const [tag, source] of sources) if (source.at === "available") void this.#load(tag, source);
    void this.#translateNext(state.lines);
    const download = has("loading") ? "running" : has("downloadable", "failed") ? "offered" : undefined;
    return {
      ...state,
      extra: target,
      ...(has("ready", "loading") && { language: target, lines: state.lines.map((line) => this.#results.get(line) ?? line) }),
      ...(download && { download }),
      ...(!state.problem && (this.#failing || has("failed")) && { problem: "translation" }),
    };
  }

  /** download loads the missing models. Call it in a user gesture. */
  download(): void {
    for (const [tag, source] of this.#sources) if (source.at === "downloadable" || source.at === "failed") void this.#load(tag, source);
    this.#changed();
  }

  close(): void {
    this.#closed.abort();
  }

  #source(tag: string): Source {
    const known = this.#sources.get(tag);
    if (known) return known;
    const source: Source = { at: "unavailable" };
    this.#sources.set(tag, source);
    const check = async () => {
      const status = await this.#api!.availability({ sourceLanguage: tag, targetLanguage: this.#target });
      source.at = status === "downloading" ? "downloadable" : status;
      this.#changed();
    };
    if (tag !== "") check().catch(() => undefined); // the language stays unavailable
    return source;
  }

  async #load(tag: string, source: Source): Promise<void> {
    source.at = "loading";
    const loading = new AbortController();
    const abort = () => loading.abort();
    const timer = setTimeout(abort, downloadMs);
    this.#closed.signal.addEventListener("abort", abort);
    try {
      source.translator = await this.#api!.create({ sourceLanguage: tag, targetLanguage: this.#target, signal: loading.signal });
      source.at = "ready";
    } catch {
      source.at = "failed";
    }
    clearTimeout(timer);
    this.#changed();
  }

  /** translateNext translates the newest line that needs it. The call of changed leads to the next one. */
  async #translateNext(lines: readonly Caption[]): Promise<void> {
    const translatorOf = (line: Caption) => this.#sources.get(modelTag((line.original ?? line).lang))?.translator;
    const line = !this.#busy && lines.slice(-linesMax).findLast((each) => each.final && !this.#results.has(each) && translatorOf(each));
    if (!line) return;
    this.#busy = true;
    const translation = translatorOf(line)!.translate((line.original ?? line).text, { signal: AbortSignal.timeout(lineMs) });
    const text = (await translation.catch(() => "")).trim();
    this.#failing = text === "";
    this.#results.set(line, this.#failing ? line : translated(line, this.#target, text));
    this.#busy = false;
    this.#changed();
  }
}
