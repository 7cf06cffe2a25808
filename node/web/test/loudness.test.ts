import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { describe, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import vectors from "../../audio/loudness/testdata/vectors.json";
import { Tracker } from "../src/client/core/loudness.ts";
import { Leveller } from "../src/client/media/leveller.ts";
import type { MicrophoneOptions, Sound } from "../src/client/media/microphone.ts";
import { Microphone } from "../src/client/media/microphone.ts";
import { usual } from "../src/client/room/settings.ts";

/** Signal is a step of a test vector. */
interface Signal {
  noise?: number;
  tone?: number;
  hertz?: number;
  on?: number;
}

let seed = 1;
const random = () => (seed = (seed * 48271) % 2147483647) / 2147483647;

/** frameOf generates the n-th 20 ms frame of a signal. */
function frameOf({ noise = -Infinity, tone = -Infinity, hertz = 0, on = 0 }: Signal, n: number, rate: number): Float32Array {
  const size = rate / 50;
  const noisePeak = 10 ** (noise / 20) * Math.sqrt(3);
  const tonePeak = n % 15 < on ? 10 ** (tone / 20) * Math.SQRT2 : 0;
  return new Float32Array(size).map((_, i) => noisePeak * (2 * random() - 1) + tonePeak * Math.sin((2 * Math.PI * hertz * (n * size + i)) / rate));
}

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

/** FakeContext implements the part of Web Audio that a Leveller and a Microphone use. */
class FakeContext extends EventTarget {
  readonly sampleRate = 48000;
  readonly recent = new Float32Array(32768);
  readonly output = { enabled: true, stopped: false, stop: () => (this.output.stopped = true) };
  state = "running";
  currentTime = 0;
  decibels = 0;

  resume = () => Promise.resolve();
  close = () => undefined;
  createAnalyser = () => ({ getFloatTimeDomainData: (to: Float32Array) => to.set(this.recent) });
  createGain = () => ({ connect: () => undefined, gain: { setTargetAtTime: (factor: number) => (this.decibels = 20 * Math.log10(factor)) } });
  createMediaStreamDestination = () => ({ stream: { getAudioTracks: () => [this.output] } });
  createMediaStreamSource = () => ({ connect: (to: unknown) => to, disconnect: () => undefined });

  render(frame: Float32Array): void {
    this.recent.copyWithin(0, frame.length).set(frame, this.recent.length - frame.length);
    this.currentTime += frame.length / this.sampleRate;
  }

  become(state: string): void {
    this.state = state;
    this.dispatchEvent(new Event("statechange"));
  }
}

/** start creates a leveller in virtual time. play feeds it a signal, and fires its timer every framesPerPoll frames. */
function start(t: TestContext, framesPerPoll = 5) {
  t.mock.timers.enable({ apis: ["setInterval"] });
  Object.assign(globalThis, { MediaStream: Array });
  const context = new FakeContext();
  const changes: boolean[] = [];
  const microphone = { enabled: false, contentHint: "speech" } as MediaStreamTrack;
  const leveller: Leveller = new Leveller(context as unknown as AudioContext, microphone, () => changes.push(leveller.active));
  const play = (seconds: number, signal: Signal) => {
    for (let n = 0; n < seconds * 50; n++) {
      context.render(frameOf(signal, n, context.sampleRate));
      if ((n + 1) % framesPerPoll === 0) t.mock.timers.tick(100);
    }
  };
  return { context, leveller, changes, play };
}

describe("the leveller", () => {
  const pause = { noise: -70 };
  const speech = (tone: number) => ({ ...pause, tone, hertz: 1000, on: 10 });

  test("starts muted if the microphone is muted", (t) => {
    assert.equal(start(t).leveller.output.enabled, false);
  });

  for (const [where, framesPerPoll] of [
    ["foreground", 5],
    ["background", 50],
  ] as const) {
    test(`attenuates a loud speaker from the next pause, in the ${where}`, (t) => {
      const { context, changes, play } = start(t, framesPerPoll);
      play(3, speech(-12));
      assert.deepEqual(changes, []);
      play(1, pause);
      assert.deepEqual(changes, [true]);
      assert.ok(Math.abs(context.decibels + 10) < 0.5, `gain ${context.decibels} dB, want -10`);
    });
  }

  test("is inactive for a speaker who is near or below the target", (t) => {
    const { context, changes, play } = start(t);
    for (const level of [-21, -40]) {
      play(12, speech(level));
      play(1, pause);
    }
    assert.deepEqual(changes, []);
    assert.equal(context.decibels, 0);
  });

  test("becomes inactive when the speaker becomes quieter", (t) => {
    const { changes, play } = start(t);
    for (const level of [-12, -23]) {
      play(12, speech(level));
      play(1, pause);
    }
    assert.deepEqual(changes, [true, false]);
  });

  test("is inactive while the context is suspended or stalled", (t) => {
    const { context, changes, play } = start(t);
    play(3, speech(-12));
    play(1, pause);
    context.become("suspended");
    assert.deepEqual(changes, [true, false]);
    context.become("running");
    play(1, pause);
    assert.deepEqual(changes, [true, false, true]);
    for (let i = 0; i < 3; i++) t.mock.timers.tick(100);
    assert.deepEqual(changes, [true, false, true, false]);
  });

  test("stops its track and reports nothing after it is closed", (t) => {
    const { context, leveller, changes, play } = start(t);
    play(3, speech(-12));
    leveller.close();
    play(1, pause);
    context.become("running");
    assert.deepEqual(changes, []);
    assert.ok(context.output.stopped);
  });
});

describe("a microphone", () => {
  /** take opens a microphone in a fake browser. It returns the number of levellers that the microphone tried to start. */
  async function take(t: TestContext, sound: Sound, context = new FakeContext()) {
    const track = () => Object.assign(new EventTarget(), { clone: track, stop: () => undefined });
    const stream = { getAudioTracks: () => [track()], getTracks: () => [] };
    Object.defineProperty(globalThis, "navigator", { configurable: true, value: { mediaDevices: { getUserMedia: () => stream } } });
    Object.assign(globalThis, { MediaStream: Array, AudioContext: new Proxy(Object, { construct: () => context }) });
    const createGain = t.mock.method(context, "createGain");
    const microphone = new Microphone({ sound, changed: () => undefined, captured: () => undefined } as unknown as MicrophoneOptions);
    t.after(() => microphone.close());
    await microphone.take();
    await setImmediate(); // the tests are one bundle, so the leveller's import resolves before this
    return { microphone, output: context.output, levellers: createGain.mock.callCount() };
  }

  test("mutes, unmutes and stops the levelled track", async (t) => {
    const { microphone, output, levellers } = await take(t, usual);
    assert.equal(levellers, 1);
    assert.equal(output.enabled, false);
    for (const muted of [false, true]) {
      microphone.setMuted(muted);
      assert.equal(output.enabled, !muted);
    }
    await microphone.change({ ...usual, music: true });
    assert.ok(output.stopped);
  });

  test("is not levelled for music or without gain control", async (t) => {
    assert.equal((await take(t, { ...usual, music: true })).levellers, 0);
    assert.equal((await take(t, { ...usual, filters: { ...usual.filters, gain: false } })).levellers, 0);
  });

  test("opens even if the leveller cannot start", async (t) => {
    const context = new FakeContext();
    context.createGain = () => assert.fail("not supported");
    assert.equal((await take(t, usual, context)).levellers, 1);
  });
});
