// The verdict of a sound check.

export type Verdict = "silent" | "quiet" | "clipping" | "good";

/** The length of the windows whose levels are compared, in seconds. */
const windowSeconds = 0.05;
/** The speech level is this quantile of the window levels, so that pauses and single clicks do not affect it. */
const speechQuantile = 0.9;
/** Thresholds in dBFS. Normal speech is about -22, and a quiet room is below -60. */
const silentBelow = -60;
const quietBelow = -40;
/** A window is clipped if more than clippedShare of its samples reach clippedLevel. That is below 1 because lossy encoding smooths peaks. */
const clippedLevel = 0.95;
const clippedShare = 0.01;
/** The maximum number of clipped windows, so that a tap on the microphone is not reported as clipping. */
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
  const speech = levels.sort((a, b) => a - b)[Math.floor(levels.length * speechQuantile)] ?? -Infinity;
  return clipped > clippedMax ? "clipping" : speech < silentBelow ? "silent" : speech < quietBelow ? "quiet" : "good";
}
