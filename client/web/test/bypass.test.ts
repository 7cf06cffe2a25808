// When a microphone needs processing, and when its track changes.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Needs } from "../src/client/core/bypass.ts";
import { Bypass } from "../src/client/core/bypass.ts";
import { blockSize, modelRate } from "../src/client/core/noise-blend.ts";
import { NoiseDetector } from "../src/client/core/noise-detector.ts";
import { frameOf } from "./signal.ts";

/** follow applies each change for one update, and checks the result. */
function follow(...steps: Array<[Partial<Needs>, "own" | "processed" | "filtered"]>): void {
  const [bypass, needs] = [new Bypass(), { pause: false, gain: 0, noisy: false, delayed: false }];
  for (const [i, [change, want]] of steps.entries()) {
    bypass.update(Object.assign(needs, change));
    assert.equal(bypass.filter ? "filtered" : bypass.processed ? "processed" : "own", want, `step ${i}`);
  }
}

test("the model starts after the switch, and ends before it", () => {
  follow(
    [{ noisy: true, pause: true }, "processed"],
    [{ pause: false }, "filtered"],
    [{ noisy: false, delayed: true }, "filtered"],
    [{ pause: true }, "processed"],
    [{}, "processed"],
    [{ pause: false, delayed: false }, "processed"],
    [{ pause: true }, "own"],
  );
});

test("noise switches the track without a pause", () => follow([{}, "own"], [{ noisy: true }, "processed"], [{}, "filtered"]));

test("the leveller always waits for a pause, and has hysteresis", () => {
  follow(
    [{ gain: -9 }, "own"],
    [{}, "own"],
    [{}, "own"],
    [{ pause: true }, "processed"],
    [{ gain: -1 }, "processed"],
    [{ gain: 0 }, "own"],
    [{ gain: -1 }, "own"],
  );
});

test("a loud speaker stays levelled if the model fails", () => {
  for (const gain of [-9, 0]) {
    const bypass = new Bypass();
    bypass.update({ pause: true, gain, noisy: true, delayed: true });
    bypass.dropFilter();
    bypass.update({ pause: false, gain, noisy: false, delayed: false });
    assert.deepEqual([bypass.processed, bypass.filter], [gain < 0, false]);
  }
});

const hiss = frameOf({ noise: 0 }, 0, 50 * modelRate);
type Sound = (i: number) => number;
const room: Sound = (i) => 3e-4 * hiss[i % modelRate]!;
const fan: Sound = (i) => 0.016 * hiss[i % modelRate]!;
const keys: Sound = (i) => room(i) + 0.1 * hiss[i % modelRate]! * Math.exp(-(i % 12_000) / 200);
const vowel: Sound = (i) => 0.07 * Math.sin(i / 15);
const words: Sound = (i) => room(i) + vowel(i) * Math.sin(i / 5_000) ** 4;

/** play returns the share of the time for which the model ran. removed is the power that the model removes while it does. */
function play(detector: NoiseDetector, seconds: number, sound: Sound, removed = 0): number {
  const block = new Float32Array(blockSize);
  let ran = 0;
  for (let at = 0; at < seconds * modelRate; at += blockSize) {
    for (let i = 0; i < blockSize; i++) block[i] = sound(at + i);
    if (detector.needsModel) ran += blockSize;
    detector.add(block, detector.needsModel ? removed : 0);
  }
  return ran / (seconds * modelRate);
}

for (const [name, noise] of Object.entries({ fan, keys })) {
  test(`${name}: noise in mid-speech is found within two seconds, outlasts a mute, and is held longer when it returns`, () => {
    const detector = new NoiseDetector();
    assert.equal(play(detector, 3, words), 0);
    for (const hold of [10, 20]) {
      play(detector, 2, (i) => words(i) + noise(i), 2e-4);
      play(detector, 12, () => 0);
      play(detector, hold - 2, words);
      assert.ok(detector.noisy);
      play(detector, 4, words);
      assert.ok(!detector.needsModel);
    }
  });
}

test("a fan is found across mutes, as with push to talk", () => {
  const detector = new NoiseDetector();
  for (let turn = 0; turn < 2; turn++) {
    play(detector, 1, () => 0);
    play(detector, 1, fan, 2e-4);
  }
  assert.ok(detector.noisy);
});

test("the hold is short again after two quiet minutes", () => {
  const detector = new NoiseDetector();
  for (const quiet of [135, 12]) {
    play(detector, 2, keys, 2e-4);
    assert.ok(detector.noisy);
    play(detector, quiet, room);
    assert.ok(!detector.noisy);
  }
});

test("one click starts the model, and the second confirms typing", () => {
  const detector = new NoiseDetector();
  play(detector, 1, room);
  play(detector, 0.2, keys, 2e-3);
  assert.ok(detector.needsModel && !detector.noisy);
  play(detector, 0.04, keys, 2e-3);
  assert.ok(detector.noisy);
});

test("a long vowel or clicks that the model keeps are not noise, and rarely run it", () => {
  const detector = new NoiseDetector();
  play(detector, 4, vowel);
  play(detector, 12, keys);
  assert.ok(play(detector, 20, keys) < 0.25);
  assert.ok(!detector.noisy);
});

test("faint steady noise counts after five seconds, relative to the speech", () => {
  for (const speech of [-23, -35]) {
    const detector = Object.assign(new NoiseDetector(), { speech });
    play(detector, 5.5, (i) => fan(i) / 10);
    assert.equal(detector.noisy, speech === -35);
  }
});
