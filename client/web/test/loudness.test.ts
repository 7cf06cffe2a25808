import assert from "node:assert/strict";
import { describe, test } from "node:test";
import vectors from "../../../node/audio/loudness/testdata/vectors.json";
import { Tracker } from "../src/client/core/loudness.ts";
import { PlayedLevel } from "../src/client/core/played-level.ts";
import { frameOf } from "./signal.ts";

describe("the loudness tracker agrees with Go's:", () => {
  for (const { name, steps } of vectors.cases) {
    test(name, () => {
      for (const rate of vectors.rates) {
        const tracker = new Tracker(rate);
        for (const [i, step] of steps.entries()) {
          let speech = false;
          for (let n = 0; n < Math.round(step.seconds * 50); n++) speech = tracker.add(frameOf(step, n, rate)) || speech;
          assert.equal(speech, step.speech, `step ${i} at ${rate} Hz`);
          assert.ok(Math.abs(tracker.gain - step.gain) <= 0.2, `step ${i} at ${rate} Hz: gain ${tracker.gain} dB, want ${step.gain}`);
        }
      }
    });
  }
});

test("played audio is brought to the loudness of speech, and neither silence nor a fade raises it", () => {
  for (const tone of [-6, -33]) {
    const level = new PlayedLevel(48000);
    for (let n = 0; n < 500; n++) level.add(frameOf({ tone, hertz: 1000, on: 15 }, n, 48000));
    for (let n = 0; n < 250; n++) level.add(frameOf({ tone: tone - n / 2, hertz: 1000, on: 15 }, n, 48000));
    assert.ok(Math.abs(tone + level.gain + 23) < 1, `gain ${level.gain} dB at ${tone} LUFS`);
  }
});
