// The verdict of a sound check.

export type Verdict = "silent" | "quiet" | "clipping" | "good";

/** The length of the windows whose levels are compared, in seconds. */
const windowSeconds = 0.05;
/** The level of the speech is that of the window which this share of the windows is below, so that pauses and single clicks do not count. */
const speechRank = 0.9;
/** Speech levels in dBFS. Normal speech has about -22, and the noise of a quiet room less than -60. */
const silentBelow = -60;
const quietBelow = -40;
/** A window is clipped if more than clippedShare of its samples reach clippedLevel. A codec rounds the flat peaks, so that level is below 1. */
const clippedLevel = 0.95;
const clippedShare = 0.01;
/** The number of clipped windows that a tap on the microphone may cause. */
const clippedMax = 2;

/** judge returns the verdict on a recording of speech. rate is in samples per second. */
export function judge(samples: Float32Array, rate: number): Verdict {
  const size = Math.round(rate * windowSeconds);
  const levels: number[] = [];
  let clipped = 0;
  for (let at = 0; at + size <= samples.length; at += size) {
    const window = samples.subarray(at, at + size);
    levels.push(10 * Math.log10(window.reduce((sum, sample) => sum + sample * sample, 1e-12) / size));
    if (window.filter((sample) => Math.abs(sample) >= clippedLevel).length > clippedShare * size) clipped++;
  }
  const speech = levels.sort((a, b) => a - b)[Math.floor(levels.length * speechRank)] ?? -Infinity;
  return clipped > clippedMax ? "clipping" : speech < silentBelow ? "silent" : speech < quietBelow ? "quiet" : "good";
}
