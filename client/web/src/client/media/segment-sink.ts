import { rateOf, segmentMs } from "../core/segments.ts";
import { sourceClass } from "./frame-sink.ts";
import type { Output } from "./output.ts";
import { isApple } from "./platform.ts";

/** Playback skips ahead if the buffer exceeds skipFromMs, for example after a pause, and keeps skipToMs of it. */
const skipFromMs = 10_000;
const skipToMs = 4_300;
/** Audio that has been played is removed from the buffer in pieces of this length. */
const trimMs = 60_000;

/** segmentType returns the media type with which the browser plays HLS segments. Safari needs the capital letter. */
export function segmentType(): string | undefined {
  if (!("DecompressionStream" in globalThis)) return undefined;
  return ['audio/mp4; codecs="opus"', 'audio/mp4; codecs="Opus"'].find((type) => sourceClass()?.isTypeSupported(type));
}

/** SegmentSink plays HLS segments one after another, whatever their numbers, through Media Source Extensions. */
export class SegmentSink {
  /** endMs is the end of the buffered audio. */
  endMs = 0;
  readonly #source = new (sourceClass()!)();
  readonly #element: HTMLAudioElement | undefined;
  readonly #swap: () => void;
  readonly #buffer: Promise<SourceBuffer>;
  #trimmedMs = 0;

  /** The sink replaces the output's audio once it has a segment. It stops when signal aborts. */
  constructor(output: Output, signal: AbortSignal) {
    const url = URL.createObjectURL(this.#source);
    const { element, swap } = output.prepare([url]);
    [this.#element, this.#swap] = [element, swap];
    if (element) element.disableRemotePlayback = true; // otherwise a ManagedMediaSource never opens
    this.#buffer = new Promise((resolve) => this.#source.addEventListener("sourceopen", resolve, { once: true })).then(() =>
      this.#source.addSourceBuffer(segmentType()!),
    );
    signal.addEventListener("abort", () => {
      if (element) {
        element.playbackRate = 1;
        output.stop(element, url);
      }
      URL.revokeObjectURL(url);
    });
  }

  /** timeMs is the position of playback. */
  get timeMs(): number {
    return (this.#element?.currentTime ?? 0) * 1000;
  }

  /** initialize adds the initialization segment. */
  initialize(bytes: ArrayBuffer): Promise<void> {
    return this.#update((buffer) => buffer.appendBuffer(bytes));
  }

  /** append adds a segment. Playback begins offsetMs into the first one. It rejects if the browser cannot play the segment. */
  async append(bytes: ArrayBuffer, number: number, offsetMs: number): Promise<void> {
    const [element, first] = [this.#element!, this.endMs === 0];
    await this.#update((buffer) => {
      buffer.timestampOffset = (this.endMs - number * segmentMs) / 1000;
      buffer.appendBuffer(bytes);
    });
    this.endMs += segmentMs;
    if (first) {
      element.currentTime = offsetMs / 1000;
      return this.#swap();
    }
    if (this.endMs - this.timeMs > skipFromMs) element.currentTime = (this.endMs - skipToMs) / 1000;
    if (!isApple()) element.playbackRate = rateOf(this.endMs - this.timeMs); // each change of speed interrupts Safari's audio
    if (this.timeMs - this.#trimmedMs > 2 * trimMs) await this.#update((buffer) => buffer.remove(0, (this.#trimmedMs += trimMs) / 1000));
  }

  async #update(change: (buffer: SourceBuffer) => void): Promise<void> {
    const buffer = await this.#buffer;
    change(buffer);
    await new Promise((resolve) => buffer.addEventListener("updateend", resolve, { once: true }));
    if (this.#element?.error) throw this.#element.error;
  }
}
