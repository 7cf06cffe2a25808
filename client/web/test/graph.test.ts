// A real Input and Graph with a fake browser, in virtual time.
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { describe, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Report } from "../src/client/graph/denoiser.ts";
import { pollMs } from "../src/client/graph/graph.ts";
import type { Sound } from "../src/client/media/capture.ts";
import { Input } from "../src/client/media/input.ts";
import { usual, withNoise } from "../src/client/room/settings.ts";
import { inert } from "./inert.ts";
import type { Signal } from "./signal.ts";
import { frameOf } from "./signal.ts";

class Track extends EventTarget {
  enabled = true;
  live = true;
  readonly settings: MediaTrackConstraints;

  constructor(settings: MediaTrackConstraints) {
    super();
    this.settings = settings;
    browser.tracks.push(this);
  }

  getSettings = () => this.settings;
  getConstraints = () => ({});
  applyConstraints = async () => undefined;
  clone = () => new Track(this.settings);
  stop = () => (this.live = false);
}

/** Browser behaves like Chromium, which keeps a device's filters while any of its tracks is live. */
class Browser {
  readonly tracks: Track[] = [];
  readonly recent = new Float32Array(32768);
  report: ((event: { data: Report }) => void) | undefined;
  modelWorks = true;
  noisy = true; // as the model's thread reports
  download: "works" | "fails" | "hangs" = "works";
  downloads = 0;
  userAgent = "X11";
  format = {}; // of the microphone
  speed = 1; // of the audio clock
  framesPerPoll = pollMs / 20;
  decibels = 0;
  readonly context = {
    sampleRate: 48000,
    state: "running",
    currentTime: 0,
    createAnalyser: () => ({ getFloatTimeDomainData: (to: Float32Array) => to.set(this.recent) }),
    createGain: (): unknown => inert({ gain: { setTargetAtTime: (factor: number) => (this.decibels = 20 * Math.log10(factor)) } }),
    createMediaStreamDestination: (tracks = [new Track({})]) => ({ stream: { getAudioTracks: () => tracks } }),
  };
  readonly mediaDevices = {
    getUserMedia: async ({ audio }: { audio: MediaTrackConstraints }) => {
      const open = this.tracks.find(({ live, settings }) => live && settings.echoCancellation === audio.echoCancellation);
      return { getAudioTracks: () => [new Track(open?.settings ?? { ...audio, ...this.format })] };
    },
  };

  async fetch(): Promise<object> {
    this.downloads++;
    if (this.download === "hangs") await new Promise(() => undefined);
    if (this.download === "fails") throw new TypeError("offline");
    return inert();
  }
}

let browser = new Browser();
const pause = { noise: -70 };
const speech = (tone = -23) => ({ ...pause, tone, hertz: 1000, on: 10 });
const basic = { ...usual, filters: withNoise(usual.filters, "browser") };

async function start(t: TestContext, sound: Sound, quirks: Partial<Browser> = {}) {
  t.mock.timers.reset();
  t.mock.timers.enable({ apis: ["setInterval", "setTimeout"] });
  browser = Object.assign(new Browser(), quirks);
  let now = 0;
  performance.now = () => now;
  WebAssembly.validate = () => true;
  WebAssembly.compile = async () => ({});
  Object.defineProperty(globalThis, "navigator", { configurable: true, value: browser });
  Object.assign(globalThis, {
    MediaStream: inert(),
    AudioContext: new Proxy(Object, { construct: () => inert(browser.context) }),
    AudioWorkletNode: new Proxy(Object, {
      construct: () => {
        const port = Object.assign(new EventTarget(), { start: inert(), postMessage: inert() });
        browser.report = ({ data }) => port.dispatchEvent(new MessageEvent("message", { data }));
        return inert({ port });
      },
    }),
    NOISE_MODEL: "model",
    NOISE_THREAD: "worklet",
    fetch: () => browser.fetch(),
  });
  let sent: Track | undefined; // as a connection would have it
  const input: Input = new Input(sound, inert(), () => (sent = input.sent as unknown as Track));
  await input.open();
  await input.loaded;
  input.setMuted(false);
  const play = async (seconds: number, signal: Signal) => {
    for (let n = 0; n < seconds * 50; n++) {
      browser.recent.copyWithin(0, 960).set(frameOf(signal, n, 48000), browser.recent.length - 960);
      browser.context.currentTime += browser.speed / 50;
      now += 20;
      if (browser.modelWorks) browser.report?.({ data: { samples: 48000 * browser.context.currentTime, noisy: browser.noisy, delayed: false } });
      if ((n + 1) % browser.framesPerPoll >= 1) continue;
      t.mock.timers.tick(pollMs);
      await setImmediate();
      assert.ok(sent?.live && sent.enabled, "the speaker is silenced");
    }
  };
  const path = () => `${input.track?.getSettings().noiseSuppression ? "filtered" : "raw"} ${sent === (input.track as unknown) ? "track" : "graph"}`;
  return { input, play, path };
}

describe("the noise filter", () => {
  test("starts a worklet if the worker fails, but not if the machine is too busy to start the worker", async (t) => {
    const workers: EventTarget[] = [];
    const Worker = new Proxy(Object, {
      construct: () => workers[workers.push(Object.assign(new EventTarget(), { postMessage: inert(), terminate: inert() })) - 1]!,
    });
    Object.assign(globalThis, { Worker, MediaStreamTrackGenerator: inert(), origin: "null" });
    t.after(() => Reflect.deleteProperty(globalThis, "MediaStreamTrackGenerator"));
    const { play, path } = await start(t, usual, { format: { sampleRate: 48000, channelCount: 1 } });
    await play(20, pause);
    assert.deepEqual([workers.length, browser.report, path()], [1, undefined, "filtered track"]);
    await play(6, pause);
    workers[1]!.dispatchEvent(new Event("error"));
    await play(2, pause);
    assert.equal(path(), "raw graph");
  });

  test("is bypassed in a quiet room, without the browser's filter, and starts in mid-speech", async (t) => {
    const { input, play, path } = await start(t, usual, { noisy: false });
    await play(1, pause);
    await play(3, speech());
    assert.equal(path(), "raw track");
    browser.noisy = true;
    await play(0.7, speech());
    assert.equal(path(), "raw graph");
    browser.noisy = false;
    await play(3, speech());
    assert.equal(path(), "raw graph");
    await play(1, pause);
    assert.equal(path(), "raw track");
    input.graph?.pin();
    assert.equal(path(), "raw graph");
  });

  const faults: Record<string, () => unknown> = {
    "Web Audio is suspended": () => (browser.context.state = "suspended"),
    "the audio thread stalls": () => (browser.speed = 0),
    "the device cannot keep up": () => (browser.speed = 0.6),
    "the model fails": () => (browser.modelWorks = false),
  };
  for (const [name, fault] of Object.entries(faults)) {
    test(`gives way to the browser's within a second if ${name}`, async (t) => {
      const { play, path } = await start(t, usual);
      await play(1, pause);
      assert.equal(path(), "raw graph");
      fault();
      await play(0.9, speech());
      assert.equal(path(), "filtered track");
      [browser.speed, browser.context.state, browser.modelWorks] = [1, "running", true];
      await play(11, speech());
      assert.equal(path(), "filtered track");
      await play(1, pause);
      assert.equal(path(), "raw graph");
    });
  }

  for (const download of ["fails", "hangs"] as const) {
    test(`is the browser's within a second if the download ${download}`, async (t) => {
      const { play, path } = await start(t, usual, { download });
      await play(0.9, speech());
      assert.equal(path(), "filtered track");
    });
  }

  test("is not fetched for music or by default on a phone, and follows the settings", async (t) => {
    const { input, play, path } = await start(t, usual, { userAgent: "Android" });
    for (const [noise, music, want, downloads] of [
      [undefined, false, "filtered track", 0],
      ["off", false, "raw track", 0],
      ["model", true, "raw track", 0],
      ["model", false, "raw graph", 1],
      ["model", true, "raw track", 1],
    ] as const) {
      await input.open({ ...usual, music, filters: withNoise(usual.filters, noise) });
      await play(1, pause);
      assert.deepEqual([path(), browser.downloads], [want, downloads]);
    }
  });
});

describe("the leveller", () => {
  for (const framesPerPoll of [5, 50]) {
    test(`attenuates a loud speaker from the next pause, with a poll every ${framesPerPoll} frames`, async (t) => {
      const { play, path } = await start(t, basic, { framesPerPoll });
      await play(3, speech(-12));
      assert.equal(path(), "filtered track");
      await play(1, pause);
      assert.equal(path(), "filtered graph");
      assert.ok(Math.abs(browser.decibels + 10) < 0.5, `gain ${browser.decibels} dB, want -10`);
    });
  }

  test("is active only while the speaker is too loud and Web Audio runs", async (t) => {
    const { play, path } = await start(t, basic);
    for (const [level, speed, state, want] of [
      [-21, 1, "running", "track"],
      [-12, 1, "running", "graph"],
      [-12, 1, "suspended", "track"],
      [-12, 1, "running", "graph"],
      [-12, 0, "running", "track"],
      [-12, 1, "running", "graph"],
      [-23, 1, "running", "track"],
      [-40, 1, "running", "track"],
    ] as const) {
      [browser.speed, browser.context.state] = [speed, state];
      await play(level === -12 ? 2 : 12, speech(level));
      await play(1, pause);
      assert.equal(path(), `filtered ${want}`);
    }
    assert.equal(browser.decibels, 0);
  });

  test("is off for music and without gain control", async (t) => {
    for (const change of [{ music: true }, { filters: { echo: true, noise: false, gain: false } }]) {
      const { play, path } = await start(t, { ...basic, ...change });
      await play(3, speech(-12));
      await play(1, pause);
      assert.equal(path(), "raw track");
    }
  });
});

test("a mute disables the graph's input across a change of device, and close stops every track", async (t) => {
  const { input, play, path } = await start(t, usual);
  await play(1, pause);
  input.setMuted(true);
  await input.open({ ...usual, device: "headset" });
  await input.loaded;
  assert.deepEqual([path(), input.track?.enabled], ["raw graph", false]);
  input.close();
  assert.ok(!browser.tracks.some(({ live }) => live));
});

test("a microphone works without Web Audio", async (t) => {
  const { play, path } = await start(t, usual, { context: { ...browser.context, createGain: () => assert.fail("not supported") } });
  await play(0.2, speech());
  assert.equal(path(), "filtered track");
});
