// The caption reader. It loads on demand, and the public client serves it as /client/v1-captions.js.
import { backoff } from "../core/backoff.ts";
import type { CaptionOptions, CaptionState } from "../core/captions.ts";
import { captionLanguages, merge, noCaptions, parseCaption, pickLanguage } from "../core/captions.ts";
import type { Problem } from "../core/problem.ts";
import { EventParser } from "../core/sse.ts";
import type { SessionContext, SessionOptions } from "./session-state.ts";
import { sleep } from "./sleep.ts";
import { budgetStream } from "./stream-budget.ts";

/** Nodes send a comment every 15 seconds. A stream that misses two is dead. */
const silenceMs = 35_000;
/** While the browser has more than streamsMax streams at a node with HTTP/1.1, captions are polled. */
const streamsMax = 4;
const pollMs = 1_000;
const overBudget = new Error("too many streams are open");

/** Source says where captions come from. pass returns the pass that admits the user to a locked room at another node, or "". */
type Source = Pick<SessionOptions, "api" | "room" | "route"> & { pass: () => string };

/**
 * CaptionReader reads a room's captions while its session follows the room. It uses the session's node and moves with
 * it. Its own failures never move the session, so they cannot interrupt the audio.
 */
export class CaptionReader {
  readonly #session: Pick<SessionContext, "shown" | "me">;
  readonly #options: Source;
  readonly #preferred: readonly string[];
  readonly #listener: (state: CaptionState) => void;
  #state = noCaptions;
  #published: { state: CaptionState; lines: number; problem: CaptionState["problem"] } | undefined;
  #after = ""; // the ID of the last event in the current language
  #target: string | undefined; // the language, source and user of the current stream; "" if there is none
  #stream = new AbortController();

  constructor(session: Pick<SessionContext, "shown" | "me">, options: Source, listener: (state: CaptionState) => void, { languages }: CaptionOptions) {
    this.#session = session;
    this.#options = options;
    this.#listener = listener;
    this.#preferred = languages ?? navigator.languages;
  }

  /** start reads until signal aborts. The listener is not called after that. */
  start(signal: AbortSignal): void {
    if (signal.aborted) return;
    const unsubscribe = this.#session.shown.subscribe(() => signal.aborted || this.#sync());
    signal.addEventListener("abort", () => {
      unsubscribe();
      this.#stream.abort();
    });
    this.#sync();
  }

  /** sync opens, replaces or closes the stream to match the session. */
  #sync(): void {
    const { view, feed, cached } = this.#session.shown.value;
    const language = pickLanguage([...this.#preferred, view?.language ?? ""], captionLanguages(view));
    const wanted = language !== "" && view?.state === "live" && feed.at !== "off" && feed.at !== "refused";
    const target = wanted ? JSON.stringify([language, this.#options.route.base, this.#session.me, cached]) : "";
    if (target === this.#target) return this.#publish();
    this.#target = target;
    this.#stream.abort();
    const { signal } = (this.#stream = new AbortController());
    const same = language === this.#state.language;
    if (!same) this.#after = "";
    const { status, lines } = same ? this.#state : noCaptions;
    this.#set({ language, lines, status: !wanted ? "idle" : status === "idle" || status === "failed" ? "connecting" : status });
    if (wanted) void this.#run(signal);
  }

  /** run keeps the stream open until signal aborts, or the node ends or refuses it permanently. */
  async #run(signal: AbortSignal): Promise<void> {
    for (let failures = 1; !signal.aborted; failures++) {
      let end: CaptionState["status"] | undefined;
      let retryAfter = 0;
      try {
        end = await this.#read(signal, () => (failures = 1));
      } catch (error) {
        // This module is bundled separately, so it cannot use instanceof. After a 401, the session renews the token.
        const { final, status, after = 0 } = error as Partial<Problem>;
        if (final && status !== 401) end = "failed";
        retryAfter = after;
      }
      if (signal.aborted) return;
      if (end === "live") {
        await sleep(pollMs, signal);
        continue;
      }
      this.#set({ status: end ?? "reconnecting" });
      if (end) return;
      await sleep(Math.max(retryAfter, backoff(failures, Math.random())), signal);
    }
  }

  /** read reads one stream. It returns the final status if the node ends the stream permanently, and "live" after a poll. */
  async #read(signal: AbortSignal, opened: () => void): Promise<"idle" | "failed" | "live" | undefined> {
    const request = new AbortController();
    const abort = () => request.abort();
    signal.addEventListener("abort", abort);
    let watchdog = setTimeout(abort, silenceMs);
    try {
      const query = { lang: this.#state.language, after: this.#after, pass: this.#options.pass() };
      const response = await this.#options.api.captions(this.#options.room, query, request.signal);
      void budgetStream(response, "", streamsMax, request.signal, () => request.abort(overBudget));
      const bytes = response.body!.getReader();
      signal.throwIfAborted();
      opened();
      this.#set({ status: "live" });
      const decoder = new TextDecoder();
      const parser = new EventParser();
      for (;;) {
        const { done, value } = await bytes.read();
        if (done || signal.aborted) return undefined;
        clearTimeout(watchdog);
        watchdog = setTimeout(abort, silenceMs);
        const events = parser.push(decoder.decode(value, { stream: true }));
        let { lines } = this.#state;
        for (const { type, id, data } of events) {
          const line = type === "caption" && parseCaption(data);
          if (!line) continue;
          lines = merge(lines, line);
          this.#after = id;
        }
        if (lines !== this.#state.lines) this.#set({ lines });
        const end = events.find(({ type }) => type === "end");
        if (end) return (JSON.parse(end.data) as { reason?: string }).reason === "ended" ? "idle" : "failed";
      }
    } catch (error) {
      if (request.signal.reason === overBudget) return "live";
      throw error;
    } finally {
      clearTimeout(watchdog);
      signal.removeEventListener("abort", abort);
      abort();
    }
  }

  #set(change: Partial<CaptionState>): void {
    this.#state = { ...this.#state, ...change };
    this.#publish();
  }

  /** publish tells the listener of a change. It omits the lines whose audio the user has not reached yet. */
  #publish(): void {
    const state = this.#state;
    const { behind, view } = this.#session.shown.value;
    const { recognizerProblem, failingTranslations } = view?.captions ?? {};
    const problem = recognizerProblem ? "recognizer" : failingTranslations?.includes(state.language) ? "translation" : undefined;
    const lines = behind ? state.lines.filter(({ start }) => !(Date.parse(start) > behind.at)) : state.lines;
    if (state === this.#published?.state && lines.length === this.#published.lines && problem === this.#published.problem) return;
    this.#published = { state, lines: lines.length, problem };
    this.#listener({ ...state, lines, ...(problem && { problem }) });
  }
}
