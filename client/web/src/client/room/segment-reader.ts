import type { Cursor, Head, SegmentState } from "../core/segments.ts";
import { cursorOf, stateOf, urlOf, viewOf } from "../core/segments.ts";
import { anySignal } from "../core/signals.ts";
import { sleep } from "./sleep.ts";

/** An origin holds a request for up to 3 s, and may then have to find another writer. */
const timeoutMs = 8_000;
const retryMs = 300;
/** The CDN counts as unavailable after this long without a response. */
const defaultPatienceMs = 15_000;

/** Segment is two seconds of a room. */
export interface Segment extends Cursor {
  bytes: ArrayBuffer;
  state: SegmentState | undefined;
}

/**
 * SegmentReader fetches a room's objects from a CDN. Its requests have no credentials, so that every cache can share the responses.
 * They bypass the browser's cache, because a CDN may raise its TTL to hours.
 */
export class SegmentReader {
  readonly #url: (name: string) => string;

  constructor(cdn: string, room: string) {
    this.#url = (name) => urlOf(cdn, room, name);
  }

  async head(signal: AbortSignal): Promise<Head> {
    return JSON.parse(new TextDecoder().decode(await this.get("live.json", signal))) as Head;
  }

  async get(name: string, signal: AbortSignal): Promise<ArrayBuffer> {
    const done = new AbortController();
    try {
      const until = anySignal(signal, done.signal, AbortSignal.timeout(timeoutMs));
      const response = await fetch(this.#url(name), { credentials: "omit", cache: "no-store", signal: until });
      if (!response.ok) throw new Error(`the CDN has answered ${response.status}`);
      return await response.arrayBuffer();
    } finally {
      done.abort(); // removes the listener from signal
    }
  }

  /** retry repeats a request until it succeeds. It rejects if signal aborts or the CDN stays unavailable. */
  async retry<T>(signal: AbortSignal, request: (again: boolean) => Promise<T>, patienceMs = defaultPatienceMs): Promise<T> {
    const began = performance.now();
    for (let n = 0; ; n++) {
      try {
        return await request(n > 0);
      } catch (error) {
        if (signal.aborted || performance.now() - began > patienceMs) throw error;
        await sleep(retryMs * Math.min(n + 1, 4), signal);
      }
    }
  }

  /** follow passes each segment to receive, and returns the head once the room is locked or has ended. It rejects like retry. */
  async follow(signal: AbortSignal, receive: (segment: Segment) => Promise<void> | void): Promise<Head> {
    for (let cursor: Cursor | undefined; ;) {
      const next = await this.retry(signal, async (again): Promise<Segment | Head> => {
        if (!cursor || again) {
          const head = await this.head(signal);
          if (viewOf(head)?.state !== "live") return head;
          cursor = cursorOf(head, cursor);
        }
        const bytes = await this.get(`${cursor.writer}/${cursor.number}.mp4`, signal);
        return { ...cursor, bytes, state: await stateOf(bytes) };
      });
      signal.throwIfAborted();
      if (!("bytes" in next)) return next;
      cursor = { writer: next.state?.writer ?? next.writer, number: next.number + 1, offsetMs: 0 };
      await receive(next);
    }
  }
}
