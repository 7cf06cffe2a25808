import type { Filter } from "./biquad.ts";
import { highPass, lowPass } from "./biquad.ts";

/** The model's sample rate. It also accepts audio at 44.1 kHz, as a slightly higher voice. */
export const modelRate = 48_000;
/** The number of samples that the model accepts at once. */
export const blockSize = 128;
/** The delay of the model's output in samples, without the wait for a whole frame. */
export const modelDelay = 890;

/** The model's output ends at this frequency. */
const crossover = 7_700;
const halfTaps = 24;
/** The input passes unchanged if the noise is cleanBelow dB below the speech, and is fully filtered from noisyBelow dB. */
const [cleanBelow, noisyBelow] = [26, 20];
/** Time constants in seconds. */
const [noiseTime, speechTime, trebleTime] = [0.5, 3, 0.006];
/** A shelf lowers the noise that the model leaves above shelfFrom Hz. Its gain is the share of the top octave that the model keeps, and at least shelfMin. */
const [shelfFrom, shelfMin] = [3_000, 0.3];
const shelfTangent = Math.tan((Math.PI * shelfFrom) / modelRate);
const shelfStep = shelfTangent / (1 + shelfTangent);
/** Below this power, the input is digital silence. */
const silence = 1e-12;

/** A linear-phase high-pass filter at the crossover, with a Hann window. */
const trebleTaps = Float64Array.from({ length: 2 * halfTaps }, (_, tap) => {
  const [i, width] = [tap - halfTaps, (2 * crossover) / modelRate];
  return i === 0 ? 1 - width : -(Math.sin(Math.PI * width * i) / (Math.PI * i)) * Math.cos((Math.PI * i) / (2 * halfTaps)) ** 2;
});

/**
 * NoiseBlend combines a microphone with the model's output. The model slightly harms clean speech, so the blend uses it only while
 * it removes audible noise. The model also discards the treble, which the blend restores as far as the model keeps the octave below.
 * If the model's output is missing, the microphone passes unchanged.
 */
export class NoiseBlend {
  /** missing is the number of input samples with a signal since the model last had a valid output. */
  missing = 0;
  /** removed is the power that the model took out of the last block, from 0.2 to 4 kHz. */
  removed = 0;

  readonly #history = new Float64Array(halfTaps + modelDelay + blockSize); // the input, up to the end of the current block
  readonly #noiseBand: [Filter, Filter] = [highPass(200, Math.SQRT1_2, modelRate), lowPass(4_000, Math.SQRT1_2, modelRate)];
  readonly #topOctave: [Filter, Filter] = [steepHighPass(), steepHighPass()];
  readonly #power = { noise: 0, speech: 0, topBefore: 0, topAfter: 0, slowBefore: 0, slowAfter: 0 };
  readonly #treble = new Float32Array(blockSize);
  #share = 0; // of the filtered signal in the output
  #trebleGain = 0;
  #shelfGain = 1;
  #shelfState = 0;

  /** process writes one block. filtered is the model's output, which lags input by modelDelay. */
  process(input: Float32Array, filtered: Float32Array, output: Float32Array): void {
    this.#delay(input, output);
    this.removed = 0;
    const before = meanSquare(output);
    const after = meanSquare(filtered);
    if (!(after > 0 && after < 4)) {
      if (before > silence) this.missing += output.length;
      return;
    }
    this.missing = 0;
    const share = this.#share;
    const trebleGain = this.#trebleGain;
    const shelfGain = this.#shelfGain;
    if (before > silence) this.#adapt(output, filtered, after);
    for (let i = 0; i < output.length; i++) {
      const ramp = (i + 1) / output.length;
      const restored = filtered[i]! + this.#treble[i]! * (trebleGain + ramp * (this.#trebleGain - trebleGain));
      const shelved = this.#shelve(restored, shelfGain + ramp * (this.#shelfGain - shelfGain));
      output[i]! += (shelved - output[i]!) * (share + ramp * (this.#share - share));
    }
  }

  /** shelve is a first-order high shelf. */
  #shelve(sample: number, gain: number): number {
    const step = (sample - this.#shelfState) * shelfStep;
    const low = this.#shelfState + step;
    this.#shelfState = low + step;
    return low + gain * (sample - low);
  }

  /** delay aligns the input with the model's output, and extracts its treble. */
  #delay(input: Float32Array, delayed: Float32Array): void {
    const history = this.#history;
    history.copyWithin(0, input.length).set(input, halfTaps + modelDelay);
    delayed.set(history.subarray(halfTaps, halfTaps + delayed.length));
    convolve(history, trebleTaps, this.#treble);
  }

  #adapt(delayed: Float32Array, filtered: Float32Array, speech: number): void {
    const power = this.#power;
    for (let i = 0; i < delayed.length; i++) {
      const low = delayed[i]! - this.#treble[i]!;
      this.removed += this.#noiseBand[0](this.#noiseBand[1](low - filtered[i]!)) ** 2 / blockSize;
      power.topBefore += (this.#topOctave[0](low) ** 2 - power.topBefore) / (trebleTime * modelRate);
      power.topAfter += (this.#topOctave[1](filtered[i]!) ** 2 - power.topAfter) / (trebleTime * modelRate);
    }
    power.noise += ((this.removed - power.noise) * blockSize) / (noiseTime * modelRate);
    if (speech > power.speech / 30) power.speech += ((speech - power.speech) * delayed.length) / (speechTime * modelRate);
    const below = 10 * Math.log10((power.speech + silence) / (power.noise + silence));
    this.#share = Math.max(0, Math.min(1, (cleanBelow - below) / (cleanBelow - noisyBelow)));
    this.#trebleGain = Math.min(1, power.topAfter / (power.topBefore + silence));
    power.slowBefore += ((power.topBefore - power.slowBefore) * blockSize) / (noiseTime * modelRate);
    power.slowAfter += ((power.topAfter - power.slowAfter) * blockSize) / (noiseTime * modelRate);
    this.#shelfGain = Math.max(shelfMin, Math.min(1, power.slowAfter / (power.slowBefore + silence)));
  }
}

/** convolve applies a filter. It computes four samples at once, because reading the arrays costs more than the arithmetic. */
function convolve(input: Float64Array, taps: Float64Array, output: Float32Array): void {
  for (let i = 0; i < output.length; i += 4) {
    let x0 = input[i]!,
      x1 = input[i + 1]!,
      x2 = input[i + 2]!;
    let y0 = 0,
      y1 = 0,
      y2 = 0,
      y3 = 0;
    for (let j = 0; j < taps.length; j++) {
      const tap = taps[j]!;
      const x3 = input[i + j + 3]!;
      y0 += tap * x0;
      y1 += tap * x1;
      y2 += tap * x2;
      y3 += tap * x3;
      x0 = x1;
      x1 = x2;
      x2 = x3;
    }
    output[i] = y0;
    output[i + 1] = y1;
    output[i + 2] = y2;
    output[i + 3] = y3;
  }
}

function steepHighPass(): Filter {
  const [first, second] = [highPass(4_500, 0.54, modelRate), highPass(4_500, 1.31, modelRate)];
  return (sample) => second(first(sample));
}

function meanSquare(samples: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < samples.length; i++) sum += samples[i]! * samples[i]!;
  return sum / samples.length;
}
