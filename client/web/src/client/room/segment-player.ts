import type { SegmentState } from "../core/segments.ts";
import { segmentMs, sourcesAt, speechEnd } from "../core/segments.ts";
import type { Source } from "../core/speaking.ts";
import type { Output } from "../media/output.ts";
import { SegmentSink } from "../media/segment-sink.ts";
import type { CachedRoom } from "./cached-room.ts";
import type { Segment } from "./segment-reader.ts";

const tickMs = 50;
/** Playback that has not advanced for this long counts as interrupted. */
const stalledMs = 2_000;

/** The dependencies of a SegmentPlayer. */
export interface SegmentPlayerOptions {
  output: Output;
  room: CachedRoom;
  /** Returns the volume that the listener has chosen for a speaker. */
  volumeOf: (ssrc: number) => number;
  stalled: (is: boolean) => void;
}

/** SegmentPlayer plays segments, and shows what each says about the room when playback reaches it. */
export class SegmentPlayer {
  readonly sink: SegmentSink;
  readonly #options: SegmentPlayerOptions;
  #due: Array<{ atMs: number; show: () => void }> = [];
  #buffered: Array<{ startMs: number; state: SegmentState }> = [];
  #mutedUntilMs = 0; // the end of the buffered speech of removed speakers
  #advanced = { timeMs: 0, at: performance.now() };

  /** The player stops when signal aborts. */
  constructor(options: SegmentPlayerOptions, signal: AbortSignal) {
    this.#options = options;
    this.sink = new SegmentSink(options.output, signal);
    const timer = setInterval(() => this.#tick(), tickMs);
    signal.addEventListener("abort", () => {
      clearInterval(timer);
      options.output.setTrackVolume(0, 1);
      options.stalled(false);
    });
  }

  async append({ bytes, number, offsetMs, state }: Segment): Promise<void> {
    const startMs = this.sink.endMs;
    await this.sink.append(bytes, number, offsetMs);
    if (!state) return;
    const { room } = this.#options;
    const after = (ms: number, show: () => void) => this.#due.push({ atMs: startMs + ms, show });
    for (const earlier of this.#buffered) this.#mutedUntilMs = Math.max(this.#mutedUntilMs, speechEnd(earlier.state, earlier.startMs, state.withdrawn ?? []));
    this.#buffered.push({ startMs, state });
    after(0, () => room.showAudience(state));
    for (const view of state.views) after(view.at, () => room.showView(view.room));
    for (const line of state.captions ?? []) after(Math.min(Date.parse(line.end) - Date.parse(state.time), segmentMs), () => room.showCaption(line));
    this.#tick(); // a hidden page's timers can be a second late
  }

  /** sources returns who is audible now. */
  sources(): Source[] {
    return this.#sourcesAt(this.sink.timeMs);
  }

  #sourcesAt(timeMs: number): Source[] {
    return this.#buffered.flatMap(({ startMs, state }) => sourcesAt(state, startMs, timeMs));
  }

  #tick(): void {
    const { output, volumeOf, stalled } = this.#options;
    const [timeMs, now] = [this.sink.timeMs, performance.now()];
    const ready = this.#due.filter(({ atMs }) => atMs <= timeMs);
    this.#due = this.#due.filter(({ atMs }) => atMs > timeMs);
    this.#buffered = this.#buffered.filter(({ startMs }) => startMs + segmentMs > timeMs);
    const speakers = [...this.#sourcesAt(timeMs), ...this.#sourcesAt(timeMs + 2 * tickMs)]; // a change of volume takes time
    output.setTrackVolume(0, timeMs < this.#mutedUntilMs ? 0 : Math.min(1, ...speakers.map(({ source }) => volumeOf(source))));
    if (timeMs !== this.#advanced.timeMs || output.waits || this.sink.endMs === 0) this.#advanced = { timeMs, at: now };
    stalled(now - this.#advanced.at > stalledMs);
    for (const { show } of ready) show();
  }
}
