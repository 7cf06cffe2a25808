// A port of Tracker in node/audio/loudness, which explains the constants. Both are tested against the same vectors.
import { highPass, shelf } from "./biquad.ts";

export const framesPerSecond = 50;

export const target = -23;
const gainMin = -20;
const gainMax = 30;
const gainRise = 0.3;
const gainFall = 0.6;
const silence = -100;
const speechMin = -65;
const speechMargin = 10;
const floorFrames = 100;
const voicedRun = 3;
const speechFrames = 250;
const speechExcess = 1;
const pitchRate = 8000;
const lagMin = pitchRate / 400;
const lagMax = Math.floor(pitchRate / 60);
const correlationMin = 0.6;

/**
 * Tracker measures the loudness of the speech in a mono signal and computes the gain that levels it. A frame is speech
 * if it is well above the noise floor and has a pitch.
 */
export class Tracker {
  /** gain is the gain in dB that brings the speech so far to -23 LUFS. It changes only during speech. */
  gain = 0;

  readonly #measure: (frame: Float32Array) => number;
  readonly #pitch: PitchDetector;
  readonly #levels: number[] = []; // dB; the latest frames that are not digital silence
  readonly #powers: number[] = []; // the latest speech frames
  #run = 0; // number of consecutive voiced frames

  constructor(rate: number) {
    this.#measure = weightedPower(rate);
    this.#pitch = new PitchDetector(rate);
  }

  /** add analyses the next 20 ms of audio and reports whether they are speech. */
  add(frame: Float32Array): boolean {
    const power = this.#measure(frame);
    this.#pitch.add(frame);
    const level = lufs(power);
    if (level > silence) appendLatest(this.#levels, level, floorFrames);
    const voiced = level > speechMin && level - Math.min(...this.#levels) > speechMargin && this.#pitch.voiced();
    this.#run = voiced ? this.#run + 1 : 0;
    if (this.#run < voicedRun) return false;
    appendLatest(this.#powers, power, speechFrames);
    const want = target + speechExcess - lufs(this.#powers.reduce((sum, p) => sum + p) / this.#powers.length);
    this.gain = Math.max(gainMin, this.gain - gainFall, Math.min(gainMax, this.gain + gainRise, want));
    return true;
  }
}

/** PitchDetector detects voiced speech by autocorrelation. */
class PitchDetector {
  readonly #factor: number; // input samples per decimated sample
  readonly #highPass = highPass(200, Math.SQRT1_2, pitchRate);
  readonly #history: number[]; // decimated; one frame, preceded by the longest pitch period
  #sum = 0;
  #count = 0;

  constructor(rate: number) {
    this.#factor = Math.round(rate / pitchRate);
    this.#history = Array.from({ length: Math.floor(rate / framesPerSecond / this.#factor) + lagMax }, () => 0);
  }

  add(frame: Float32Array): void {
    const size = this.#history.length;
    for (const x of frame) {
      this.#sum += x;
      if (++this.#count < this.#factor) continue;
      this.#history.push(this.#highPass(this.#sum));
      this.#sum = this.#count = 0;
    }
    this.#history.splice(0, this.#history.length - size);
  }

  /** voiced reports whether the last frame is periodic at the pitch of a human voice. */
  voiced(): boolean {
    const history = this.#history;
    for (let lag = lagMin; lag <= lagMax; lag++) {
      let xy = 0;
      let xx = 0;
      let yy = 0;
      for (let i = lagMax; i < history.length; i++) {
        const x = history[i]!;
        const y = history[i - lag]!;
        xy += x * y;
        xx += x * x;
        yy += y * y;
      }
      if (xy > correlationMin * Math.sqrt(xx * yy)) return true;
    }
    return false;
  }
}

/** weightedPower returns a function that measures the K-weighted mean square of consecutive frames. */
export function weightedPower(rate: number): (frame: Float32Array) => number {
  const [first, second] = [shelf(rate), highPass(38.135, 0.50033, rate)];
  return (frame) => frame.reduce((sum, x) => sum + second(first(x)) ** 2, 0) / frame.length;
}

/** lufs converts a K-weighted mean square to LUFS (ITU-R BS.1770). */
export function lufs(power: number): number {
  return 10 * Math.log10(power) - 0.691;
}

/** appendLatest appends a value and drops the oldest one if there are more than n. */
export function appendLatest(values: number[], value: number, n: number): void {
  if (values.push(value) > n) values.shift();
}
