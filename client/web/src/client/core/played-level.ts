import { appendLatest, framesPerSecond, lufs, target, weightedPower } from "./loudness.ts";

/** The loudness is the mean of this many frames. That is long enough to keep a fade and the dynamics of music. */
const windowFrames = 30 * framesPerSecond;
/** A sudden loud passage may exceed the target by this many dB, measured over shortFrames. */
const [headroom, shortFrames] = [8, 20];
const silence = -60;
/** In dB, and dB per frame. */
const [gainMin, gainMax, gainRise] = [-24, 12, 0.12];

/** PlayedLevel computes the gain that brings music or a clip to the loudness of speech. */
export class PlayedLevel {
  /** gain is in dB. It starts at what a commercial recording needs. */
  gain = -10;

  readonly #measure: (frame: Float32Array) => number;
  readonly #powers: number[] = [];

  constructor(rate: number) {
    this.#measure = weightedPower(rate);
  }

  /** add analyses the next 20 ms. */
  add(frame: Float32Array): void {
    const power = this.#measure(frame);
    if (!(lufs(power) > silence)) return;
    appendLatest(this.#powers, power, windowFrames);
    const loudness = Math.max(mean(this.#powers), mean(this.#powers.slice(-shortFrames)) - headroom);
    this.gain = Math.max(gainMin, Math.min(gainMax, this.gain + gainRise, target - loudness));
  }
}

const mean = (powers: number[]): number => lufs(powers.reduce((sum, power) => sum + power) / powers.length);
