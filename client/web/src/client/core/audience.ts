import type { Heads } from "./view.ts";

/** The home samples the audience every 30 s while a user speaks. A longer gap than this means that samples are missing. */
const gapMs = 90_000;
/** A room with more samples than this may have had adjacent ones merged, so its gaps do not imply missing data. */
const unmergedMax = 60;

/** sampledRuns splits audience samples into the runs that a chart may connect with a line. */
export function sampledRuns(samples: readonly Heads[]): Heads[][] {
  const runs: Heads[][] = [];
  for (const sample of samples) {
    const run = runs.at(-1);
    if (run && (samples.length > unmergedMax || Date.parse(sample.at) - Date.parse(run.at(-1)!.at) <= gapMs)) run.push(sample);
    else runs.push([sample]);
  }
  return runs;
}
