/** SpokenLine is a line of the user's own speech. Its times are in milliseconds since the epoch. */
export interface SpokenLine {
  id: string;
  text: string; // "" removes a partial line
  partial: boolean;
  start: number;
  end: number;
}

/** A result of more than lineMax characters is cut after about lineCut, where the recognizer no longer revises it. */
const [lineMax, lineCut] = [200, 140];
/** A line ends when its text has not changed for this long. */
const pauseMs = 2_000;
/** How long speech is assumed to precede its first result. */
const onsetMs = 1_000;

/** word matches a word with the space after it. In scripts without spaces, each character counts as a word. */
const word = /[\p{sc=Han}\p{sc=Hira}\p{sc=Kana}\p{sc=Thai}][\p{M}\p{P}]*\s*|[^\s\p{sc=Han}\p{sc=Hira}\p{sc=Kana}\p{sc=Thai}]{1,50}\s*/gu;

/** Dictation turns a recognizer's results into caption lines. One result can grow for minutes, or never become final. */
export class Dictation {
  readonly #prefix: string;
  #count = 0; // of lines
  #words: string[] = []; // of the current result
  #done = 0; // how many of them are in final lines
  #open: SpokenLine | undefined;
  #lastEnd = 0;

  /** prefix must make the IDs of lines unique among the user's visits. */
  constructor(prefix: string) {
    this.#prefix = prefix;
  }

  /** hear processes a version of the current result, and returns the lines that have changed. */
  hear(transcript: string, final: boolean, now: number): SpokenLine[] {
    this.#words = transcript.match(word) ?? [];
    const lines: SpokenLine[] = [];
    while (this.#text().length > lineMax) {
      let until = this.#done + 1;
      while (this.#text(until).length < lineCut) until++;
      const { start } = this.#line(now);
      const end = start + ((now - start) * this.#text(until).length) / this.#text().length;
      this.#open = { ...this.#line(now), text: this.#text(until), end };
      lines.push(...this.#close(until));
    }
    const text = this.#text();
    const changed = text !== (this.#open?.text ?? "");
    if (changed) this.#open = { ...this.#line(now), text, end: now };
    if (final) return [...lines, ...this.end()];
    if (changed) lines.push(...(text === "" ? this.#close(this.#done) : [this.#open!]));
    return lines;
  }

  /** wait returns the final version of a line that has stopped growing. */
  wait(now: number): SpokenLine[] {
    return this.#open && now - this.#open.end >= pauseMs ? this.#close(this.#words.length) : [];
  }

  /** end ends the current result, and returns the final version of its last line. */
  end(): SpokenLine[] {
    return this.#close(0);
  }

  #text(until?: number): string {
    return this.#words.slice(this.#done, until).join("").trim();
  }

  #line(now: number): SpokenLine {
    return (this.#open ??= { id: `${this.#prefix}-${++this.#count}`, text: "", partial: true, start: Math.max(this.#lastEnd, now - onsetMs), end: now });
  }

  #close(done: number): SpokenLine[] {
    const line = this.#open;
    this.#open = undefined;
    this.#done = done;
    this.#lastEnd = line?.end ?? this.#lastEnd;
    return line ? [{ ...line, partial: false }] : [];
  }
}
