import type { SegmentCaption, SegmentState } from "../core/segments.ts";
import type { View } from "../core/view.ts";

/** Readers of an event stream give up after 35 s of silence. */
const keepaliveMs = 10_000;

/** How many caption lines are kept in each language, as at a node. */
const historyMax = 200;

const isFor = (line: SegmentCaption, language: string) => line.lang === language || line.fallback?.includes(language);

/** EventSink is an open event stream. */
type EventSink = (type: string, data: unknown) => void;

/** CachedRoom holds what the CDN has said about a room, and presents it as the API would. A session therefore needs no second way to read a room. */
export class CachedRoom {
  view: View | undefined;
  #presence: SegmentState["presence"] | undefined;
  #questions: SegmentState["questions"];
  readonly #feeds = new Set<EventSink>();
  readonly #captions = new Map<EventSink, string>(); // with each stream's language
  #lines: SegmentCaption[] = []; // in all languages, so that a reader can change theirs

  /** hasCaptionReaders reports whether a caption stream is open. */
  get hasCaptionReaders(): boolean {
    return this.#captions.size > 0;
  }

  /** showView replaces the view, unless that is newer. */
  showView(view: View): void {
    const before = this.view;
    if (before && (view.seq < before.seq || JSON.stringify(view) === JSON.stringify(before))) return;
    this.view = view;
    for (const send of this.#feeds) send("snapshot", view);
  }

  showAudience({ presence, questions }: Pick<SegmentState, "presence" | "questions">): void {
    this.#presence = presence;
    this.#questions = questions ?? this.#questions;
    for (const send of this.#feeds) send("presence", presence);
  }

  /** showReaction shows the user's own reaction at once. */
  showReaction(emoji: string): void {
    const presence = this.#presence;
    if (presence) this.showAudience({ presence: { ...presence, reactions: { ...presence.reactions, [emoji]: (presence.reactions?.[emoji] ?? 0) + 1 } } });
  }

  showCaption(line: SegmentCaption): void {
    const own = this.#lines.filter(({ lang }) => lang === line.lang);
    const dropped = own.find(({ id }) => id === line.id) ?? own.at(-historyMax);
    this.#lines = [...this.#lines.filter((each) => each !== dropped), line];
    for (const [send, language] of this.#captions) if (isFor(line, language)) send("caption", line);
  }

  /** questions returns the first page of questions. voted reports whether the user votes for one. */
  questions(voted: (id: string) => boolean): Response {
    const list = this.#questions;
    return json({ ...list, questions: (list?.questions ?? []).map((question) => ({ ...question, voted: voted(question.id) })) });
  }

  /** feed returns an event feed that ends when signal aborts. */
  feed(signal: AbortSignal): Response {
    return eventStream(signal, (send) => {
      this.#feeds.add(send);
      if (this.view) send("snapshot", this.view);
      if (this.#presence) send("presence", this.#presence);
      return () => this.#feeds.delete(send);
    });
  }

  /** captions returns a caption stream that starts with the recent lines, and ends when signal aborts. */
  captions(language: string, signal: AbortSignal): Response {
    return eventStream(signal, (send) => {
      this.#captions.set(send, language);
      for (const line of this.#lines) if (isFor(line, language)) send("caption", line);
      return () => this.#captions.delete(send);
    });
  }
}

export const json = (body: unknown): Response => new Response(JSON.stringify(body));

/** eventStream returns Server-Sent Events. They have an empty ID, so that a node that continues the stream starts with a snapshot. */
function eventStream(signal: AbortSignal, open: (send: EventSink) => () => void): Response {
  const start = (stream: ReadableStreamDefaultController<Uint8Array>) => {
    const write = (text: string) => stream.enqueue(new TextEncoder().encode(text));
    const keepalive = setInterval(() => write(":\n"), keepaliveMs);
    const close = open((type, data) => write(`event: ${type}\nid:\ndata: ${JSON.stringify(data)}\n\n`));
    signal.addEventListener("abort", () => {
      clearInterval(keepalive);
      close();
      stream.close();
    });
  };
  return new Response(new ReadableStream({ start }));
}
