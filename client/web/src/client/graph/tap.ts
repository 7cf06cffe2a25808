import { framesPerSecond } from "../core/loudness.ts";

/** Tap reads a node's output in mono. The audio does not pass through the main thread, so a late read cannot cause a gap. */
export class Tap {
  readonly #context: BaseAudioContext;
  readonly #analyser: AnalyserNode;
  readonly #samples = new Float32Array(32768); // the maximum, 0.7 s, covers most of the interval of a background page's timer
  #position = 0; // samples of the context's timeline that have been read or skipped

  constructor(context: BaseAudioContext, source: AudioNode) {
    this.#context = context;
    this.#analyser = context.createAnalyser();
    this.#analyser.fftSize = this.#samples.length;
    source.connect(this.#analyser);
  }

  /** frames yields the frames of 20 ms since the last call. */
  *frames(): Generator<Float32Array> {
    const { currentTime, sampleRate } = this.#context;
    this.#analyser.getFloatTimeDomainData(this.#samples);
    const end = Math.round(currentTime * sampleRate);
    const start = end - this.#samples.length;
    const size = Math.round(sampleRate / framesPerSecond);
    for (this.#position = Math.max(this.#position, start); this.#position + size <= end; this.#position += size) {
      yield this.#samples.subarray(this.#position - start, this.#position - start + size);
    }
  }
}
