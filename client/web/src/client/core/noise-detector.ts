import { highPass } from "./biquad.ts";
import { appendLatest, target } from "./loudness.ts";
import { blockSize, modelRate } from "./noise-blend.ts";

const blocks = (seconds: number): number => Math.round((seconds * modelRate) / blockSize);
const ratio = (decibels: number): number => 10 ** (decibels / 10);

/** The noise floor is the minimum power of frames of this many blocks. */
const frameBlocks = 8;
/** Levels are relative to the speech. A fan or a phrase without a gap can exceed shortFloor. Only noise exceeds longFloor. */
const shortFloor = { level: ratio(-22), frames: Math.round(blocks(1.2) / frameBlocks) };
const longFloor = { level: ratio(-28), frames: Math.round(blocks(5) / frameBlocks) };
/** A click is a peak above 5 kHz. It exceeds the 13 ms before it and the time from 13 to 27 ms after it by these factors. */
const [clickLevel, clickRise, clickFall] = [ratio(-28), 10, 1];
/** This many clicks within clickWindow may be typing. */
const [clickCount, clickWindow] = [2, blocks(0.5)];
/** Speech can look like either, so a probe with the model must confirm the noise: it removes at least this share of the speech's power. */
const [removedLevel, removedTime] = [ratio(-24), blocks(0.5)];
/** Probes may run the model for probeShare of the time, and for probeBurst at once. */
const [probeLength, probeShare, probeBurst] = [blocks(0.5), 0.2, blocks(8)];
/** All thresholds are lower by this factor while there is noise. */
const hysteresis = ratio(-3);
/** Noise counts as present for this long after it ends. The time doubles whenever it returns within holdReset. */
const [holdMin, holdMax, holdReset] = [blocks(10), blocks(80), blocks(120)];
/** A longer digital silence is treated as a mute and ignored. */
const muteAfter = blocks(0.5);
/** Audio below this level, relative to the speech, can be skipped without loss. */
const quietLevel = ratio(-20);

/** NoiseDetector decides whether a microphone needs the model. It uses three second-order filters, and runs the model only to confirm possible noise. */
export class NoiseDetector {
  /** speech is the loudness of the user's speech in LUFS. */
  speech = target;

  readonly #band = highPass(200, Math.SQRT1_2, modelRate);
  readonly #treble = [highPass(5_000, 0.54, modelRate), highPass(5_000, 1.31, modelRate)] as const;
  readonly #frames: number[] = []; // the power of the latest frames
  readonly #peaks = new Float64Array(16); // the treble's power in the latest blocks
  readonly #clicks: number[] = []; // the times of the latest clicks
  #now = 0; // all times count blocks, without mutes
  #silent = 0;
  #power = 0; // of the current frame
  #floor = { short: false, long: false }; // which limits it exceeds
  #removed = 0;
  #noisyUntil = 0;
  #probeUntil = 0;
  #credit = probeBurst;
  #hold = holdMin / 2;

  get noisy(): boolean {
    return this.#now < this.#noisyUntil;
  }

  /** needsModel reports whether the model must process the next block. */
  get needsModel(): boolean {
    return this.noisy || this.#now < this.#probeUntil;
  }

  /** quiet reports whether the last 60 ms had no speech. */
  get quiet(): boolean {
    return this.#silent > muteAfter || Math.max(this.#power, ...this.#frames.slice(-3)) < quietLevel * ratio(this.speech);
  }

  /** add analyses the next block. removed is the power that the model took out of it, or 0 if the model did not run. */
  add(block: Float32Array, removed: number): void {
    const [first, second] = this.#treble;
    let [band, treble] = [0, 0];
    for (let i = 0; i < blockSize; i++) {
      band += this.#band(block[i]!) ** 2 / blockSize;
      treble += second(first(block[i]!)) ** 2 / blockSize;
    }
    this.#silent = band < 1e-14 ? this.#silent + 1 : 0;
    if (this.#silent === muteAfter + 1) this.#dropSilence();
    if (this.#silent > muteAfter) return;
    this.#now++;
    const reference = ratio(this.speech) * (this.noisy ? hysteresis : 1);
    this.#addToFloor(band, reference);
    const suspected = this.#typing(treble, reference) || this.#floor.short;
    if (!this.#confirm(suspected, removed, reference) && !this.#floor.long) return;
    if (!this.noisy) this.#hold = this.#now - this.#noisyUntil > holdReset ? holdMin : Math.min(holdMax, 2 * this.#hold);
    this.#noisyUntil = this.#now + this.#hold;
  }

  /** dropSilence removes the start of a mute from the floor, including the frames in which the audio faded. */
  #dropSilence(): void {
    this.#frames.splice(-Math.ceil(muteAfter / frameBlocks) - 2);
    this.#now -= this.#now % frameBlocks;
  }

  #addToFloor(power: number, reference: number): void {
    this.#power += power / frameBlocks;
    if (this.#now % frameBlocks !== 0) return;
    appendLatest(this.#frames, this.#power, longFloor.frames);
    this.#power = 0;
    const exceeds = ({ level, frames }: typeof longFloor) => this.#frames.length >= frames && Math.min(...this.#frames.slice(-frames)) > level * reference;
    this.#floor = { short: exceeds(shortFloor), long: exceeds(longFloor) };
  }

  #typing(treble: number, reference: number): boolean {
    const peaks = this.#peaks.copyWithin(0, 1).fill(treble, -1);
    const peak = peaks[6]!;
    const isPeak = peak > clickLevel * reference && peak >= peaks[5]! && peak > peaks[7]!;
    if (isPeak && peak > clickRise * Math.max(...peaks.subarray(0, 5)) && peak > clickFall * Math.max(...peaks.subarray(11))) {
      appendLatest(this.#clicks, this.#now, clickCount);
    }
    return this.#clicks.length === clickCount && this.#now - this.#clicks[0]! < clickWindow;
  }

  /** confirm starts a probe if noise is suspected, and reports whether the model finds it too. */
  #confirm(suspected: boolean, removed: number, reference: number): boolean {
    this.#removed += (removed - this.#removed) / removedTime;
    this.#credit = Math.min(probeBurst, this.#credit + probeShare);
    // One click starts a probe too, so that the model is ready for the second. Half of the credit is reserved for stronger signs.
    const early = this.#clicks.at(-1) === this.#now && this.#credit >= probeBurst / 2;
    if ((suspected || early) && !this.needsModel && this.#credit >= probeLength) {
      this.#credit -= probeLength;
      this.#probeUntil = this.#now + probeLength;
    }
    return suspected && this.#removed > removedLevel * reference;
  }
}
