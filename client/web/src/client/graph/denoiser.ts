import { blockSize, modelRate, NoiseBlend } from "../core/noise-blend.ts";
import { NoiseDetector } from "../core/noise-detector.ts";
import { target } from "../core/loudness.ts";
import type { Processor } from "./model-scope.ts";
import { frameSize, Model, runFrame } from "./model-scope.ts";
import "@sapphi-red/web-noise-suppressor/gtcrnWorklet.js";

/** After this many samples, the model holds no earlier audio. */
const flushed = modelRate / 10;
/** A new model also removes speech until it has processed this many samples. */
const adapted = modelRate / 2;
const reportEvery = 3 * frameSize;
/** The gain follows its target within about 50 ms. */
const gainStep = 20 / modelRate;
/** The crossfade between the input and the model's output takes 10 ms. */
const fadeStep = 100 / modelRate;

/** Controls holds the page's settings for a Denoiser. */
export interface Controls {
  /** gain is the leveller's factor. */
  gain: number;
  /** speech is the loudness of the user's speech in LUFS. */
  speech: number;
  /** filter selects the model's output. */
  filter: boolean;
}

/** Report is the state of a Denoiser. */
export interface Report {
  /** samples is the number of samples so far. */
  samples: number;
  noisy: boolean;
  /** delayed reports whether the output has the model's delay. */
  delayed: boolean;
}

/** Denoiser levels mono audio without delay, and watches it for noise. On request, it fades to the model's output. */
export class Denoiser {
  controls: Controls = { gain: 1, speech: target, filter: false };

  readonly #model: Processor;
  readonly #report: (report: Report) => void;
  readonly #blend = new NoiseBlend();
  readonly #detector = new NoiseDetector();
  readonly #input = new Float32Array(frameSize);
  readonly #output = new Float32Array(2 * frameSize); // the last two complete frames
  #started = false;
  #lag = 0; // the most samples that have had to wait for the rest of their frame
  #samples = 0;
  #silent = 0;
  #warm = 0; // samples since the model was last idle
  #processed = 0; // samples since the model started
  #delayed = false;
  #share = 0; // of the model's output
  #gain = 1;

  /** report is called when the model has started, and then for as long as it works. */
  constructor(wasmBinary: ArrayBuffer, report: (report: Report) => void) {
    this.#model = new Model({ processorOptions: { wasmBinary, maxChannels: 1 } });
    this.#report = report;
  }

  /** started reports whether the model has started, which the library shows only by its output. */
  started(): boolean {
    if (this.#started) return true;
    this.#started = runFrame(this.#model, this.#input.fill(1e-5)).some(Boolean);
    if (this.#started) this.#sendReport();
    return this.#started;
  }

  /** process filters samples in place. */
  process(samples: Float32Array): void {
    for (let from = 0; from < samples.length; from += frameSize) {
      const chunk = samples.subarray(from, from + frameSize);
      for (let i = 0; i < chunk.length; i++) {
        this.#input[this.#samples++ % frameSize] = chunk[i]!;
        if (this.#samples % frameSize === 0) this.#processFrame();
      }
      this.#lag = Math.max(this.#lag, this.#samples % frameSize);
      this.#write(chunk);
    }
  }

  /** write mixes the model's output into the latest chunk of the input. */
  #write(chunk: Float32Array): void {
    const step = this.#delayed ? fadeStep : -fadeStep;
    const start = this.#output.length + (this.#samples % frameSize) - this.#lag - chunk.length;
    for (let i = 0; i < chunk.length; i++) {
      this.#share = Math.max(0, Math.min(1, this.#share + step));
      this.#gain += (this.controls.gain - this.#gain) * gainStep;
      chunk[i] = (chunk[i]! + this.#share * (this.#output[start + i]! - chunk[i]!)) * this.#gain;
    }
  }

  #processFrame(): void {
    const { filter, speech } = this.controls;
    const needed = filter || this.#delayed || this.#share > 0 || this.#detector.needsModel || this.#processed < adapted;
    this.#silent = this.#input.some(Boolean) ? 0 : this.#silent + frameSize;
    const filtered = needed && this.#silent <= flushed ? runFrame(this.#model, this.#input) : undefined;
    this.#warm = needed ? this.#warm + (filtered ? frameSize : 0) : 0;
    this.#processed += filtered && this.#silent === 0 ? frameSize : 0;
    const warm = this.#warm > flushed;
    this.#output.copyWithin(0, frameSize).fill(0, frameSize);
    const output = this.#output.subarray(frameSize); // Firefox 153 miscompiles uses of the result of subarray().fill()
    this.#detector.speech = speech;
    for (let at = 0; at < frameSize; at += blockSize) {
      const block = (frame: Float32Array) => frame.subarray(at, at + blockSize);
      if (filtered) this.#blend.process(block(this.#input), block(filtered), block(output));
      this.#detector.add(block(this.#input), filtered && warm && this.#processed >= adapted ? this.#blend.removed : 0);
    }
    // Fading in repeats the model's delay, and fading out skips it.
    this.#delayed = filter ? warm : this.#delayed && !this.#detector.quiet;
    if (this.#samples % reportEvery === 0 && this.#blend.missing < flushed) this.#sendReport();
  }

  #sendReport(): void {
    this.#report({ samples: this.#samples, noisy: this.#detector.noisy, delayed: this.#delayed || this.#share > 0 });
  }
}
