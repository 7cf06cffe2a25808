import { blockSize, modelRate, NoiseBlend } from "../core/noise-blend.ts";
import { NoiseDetector } from "../core/noise-detector.ts";
import { target } from "../core/loudness.ts";
import type { Processor } from "./model-scope.ts";
import { Model } from "./model-scope.ts";
import "@sapphi-red/web-noise-suppressor/gtcrnWorklet.js";

/** After this many samples, the model holds no earlier audio. */
const flushed = modelRate / 10;
const reportEvery = 16 * blockSize;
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
  readonly #input = new Float32Array(blockSize);
  readonly #filtered = new Float32Array(blockSize);
  readonly #output = new Float32Array(blockSize);
  #started = false;
  #buffers = false; // the input does not arrive in whole blocks
  #samples = 0;
  #silent = 0;
  #warm = 0; // samples since the model was last idle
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
    this.#model.process([[this.#input.fill(1e-5)]], [[this.#filtered]]);
    this.#started = this.#filtered.some(Boolean);
    if (this.#started) this.#sendReport();
    return this.#started;
  }

  /** process filters samples in place. Unless they arrive in whole blocks, the model's output is delayed by one more block. */
  process(samples: Float32Array): void {
    this.#buffers ||= samples.length % blockSize !== 0;
    for (let from = 0; from < samples.length;) {
      const at = this.#samples % blockSize;
      const part = samples.subarray(from, from + blockSize - at);
      this.#input.set(part, at);
      this.#samples += part.length;
      from += part.length;
      if (this.#buffers) this.#write(part, at);
      if (at + part.length === blockSize) this.#processBlock();
      if (!this.#buffers) this.#write(part, at);
    }
  }

  /** write mixes the model's output into part, which begins at that position of a block. */
  #write(part: Float32Array, at: number): void {
    const step = this.#delayed ? fadeStep : -fadeStep;
    for (let i = 0; i < part.length; i++) {
      this.#share = Math.max(0, Math.min(1, this.#share + step));
      this.#gain += (this.controls.gain - this.#gain) * gainStep;
      part[i] = (part[i]! + this.#share * (this.#output[at + i]! - part[i]!)) * this.#gain;
    }
  }

  #processBlock(): void {
    const { filter, speech } = this.controls;
    const needed = filter || this.#delayed || this.#share > 0 || this.#detector.needsModel;
    this.#silent = this.#input.some(Boolean) ? 0 : this.#silent + blockSize;
    const runs = needed && this.#silent <= flushed;
    if (runs) {
      this.#model.process([[this.#input]], [[this.#filtered]]);
      this.#blend.process(this.#input, this.#filtered, this.#output);
    } else this.#output.fill(0);
    this.#warm = needed ? this.#warm + (runs ? blockSize : 0) : 0;
    const warm = this.#warm > flushed;
    this.#detector.speech = speech;
    this.#detector.add(this.#input, runs && warm ? this.#blend.removed : 0);
    // Fading in repeats 32 ms, and fading out skips them.
    this.#delayed = filter ? warm : this.#delayed && !this.#detector.quiet;
    if (this.#samples % reportEvery === 0 && this.#blend.missing < flushed) this.#sendReport();
  }

  #sendReport(): void {
    this.#report({ samples: this.#samples, noisy: this.#detector.noisy, delayed: this.#delayed || this.#share > 0 });
  }
}
