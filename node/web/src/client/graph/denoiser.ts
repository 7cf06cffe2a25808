import { modelRate, NoiseBlend } from "../core/noise-blend.ts";
import type { Processor } from "./model-scope.ts";
import { Model } from "./model-scope.ts";
import "@sapphi-red/web-noise-suppressor/gtcrnWorklet.js";

export const blockSize = 128;
/** After this many samples of digital silence, the model holds no speech and can rest. */
const flushed = modelRate / 10;
const reportEvery = 16 * blockSize;
/** The gain follows its target within about 50 ms. */
const gainStep = 20 / modelRate;

/** Denoiser filters and levels mono audio. It delays it by the model's delay and one block. */
export class Denoiser {
  /** gain is the leveller's factor. */
  gain = 1;

  readonly #model: Processor;
  readonly #report: (samples: number) => void;
  readonly #blend = new NoiseBlend(blockSize);
  readonly #input = new Float32Array(blockSize);
  readonly #filtered = new Float32Array(blockSize);
  readonly #output = new Float32Array(blockSize);
  #started = false;
  #samples = 0;
  #silent = 0;
  #gain = 1;

  /** report receives the number of samples so far: first when the model has started, and then for as long as it works. */
  constructor(wasmBinary: ArrayBuffer, report: (samples: number) => void) {
    this.#model = new Model({ processorOptions: { wasmBinary, maxChannels: 1 } });
    this.#report = report;
  }

  /** started reports whether the model has started, which the library shows only by its output. */
  started(): boolean {
    if (this.#started) return true;
    this.#model.process([[this.#input.fill(1e-5)]], [[this.#filtered]]);
    this.#started = this.#filtered.some(Boolean);
    if (this.#started) this.#report(0);
    return this.#started;
  }

  /** process filters samples in place. */
  process(samples: Float32Array): void {
    for (let i = 0; i < samples.length; i++) {
      const at = this.#samples++ % blockSize;
      this.#silent = samples[i] === 0 ? this.#silent + 1 : 0;
      this.#input[at] = samples[i]!;
      samples[i] = this.#output[at]! * (this.#gain += (this.gain - this.#gain) * gainStep);
      if (at === blockSize - 1) this.#processBlock();
    }
  }

  #processBlock(): void {
    if (this.#silent > flushed) this.#output.fill(0);
    else {
      this.#model.process([[this.#input]], [[this.#filtered]]);
      this.#blend.process(this.#input, this.#filtered, this.#output);
    }
    if (this.#samples % reportEvery === 0 && this.#blend.missing < flushed) this.#report(this.#samples);
  }
}
