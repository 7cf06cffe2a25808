import assert from "node:assert/strict";
import { test } from "node:test";
import { hearingOf, verdictOf } from "../src/client/core/hearing.ts";
import { PlaybackMeter } from "../src/client/core/playback-meter.ts";
import { exactPercent, goodShare, grouped } from "../src/console/minutes.ts";

/** Listener feeds a meter with the readings of a simulated browser. */
class Listener {
  readonly meter = new PlaybackMeter();
  now = 0;
  replays = false;
  /** Whether each loss is a new concealment. */
  scattered = false;
  reading = { connection: {}, received: 0, timestamp: 2 ** 32 - 48_000, concealedMs: 0, concealments: 0, speech: false };

  /** speech plays speech, of which a share is lost. */
  speech(seconds: number, lost = 0): this {
    return this.#pass(seconds, () => ({ packets: 5, ms: 100, concealed: 100 * lost, speech: true }));
  }

  /** pause has a packet every 400 ms. The browser conceals the rest. */
  pause(seconds: number): this {
    return this.#pass(seconds, (i) => ({ packets: Number(i % 4 === 0), ms: i % 4 === 0 ? (i ? 400 : 100) : 0, concealed: 95, speech: false }));
  }

  /** outage has no packets. Unless they are only delayed, the audio continues after it. */
  outage(seconds: number, delayed = false): this {
    this.#pass(seconds, () => ({ packets: 0, ms: 0, concealed: 100, speech: this.reading.speech }));
    return delayed ? this : this.skip(seconds);
  }

  skip(seconds: number): this {
    this.reading = { ...this.reading, timestamp: (this.reading.timestamp + 48_000 * seconds) >>> 0 };
    return this;
  }

  /** totals returns the number of stalls, and the impaired and the missed seconds, to the nearest half. */
  get totals(): number[] {
    const spans = this.meter.spans(0, this.now);
    const seconds = (field: "impairedMs" | "missedMs") => Math.round(spans.reduce((sum, span) => sum + span[field], 0) / 500) / 2;
    return [spans.filter(({ stall }) => stall).length, seconds("impairedMs"), seconds("missedMs")];
  }

  #pass(seconds: number, step: (i: number) => { packets: number; ms: number; concealed: number; speech: boolean }): this {
    for (let i = 0; i < Math.round(10 * seconds); i++) {
      const { packets, ms, concealed, speech } = step(i);
      const { connection, received, timestamp, concealedMs } = this.reading;
      const concealments = this.reading.concealments + Number(this.scattered && concealed > 0);
      this.reading = {
        connection,
        received: received + packets,
        timestamp: (timestamp + 48 * ms) >>> 0,
        concealedMs: concealedMs + concealed,
        concealments,
        speech,
      };
      this.meter.observe((this.now += 100), this.reading, this.replays);
    }
    return this;
  }
}

test("pauses are not interruptions", () => {
  const listener = new Listener();
  for (let i = 0; i < 20; i++) listener.speech(1).pause(0.1 + 0.4 * (i % 10));
  assert.deepEqual(listener.meter.spans(0, listener.now), []);
});

test("speech that a mute cuts off is not an interruption", () => {
  assert.deepEqual(new Listener().speech(5).outage(0.4).pause(5).totals, [0, 0, 0]);
});

test("concealed speech is missed, and fits into a report however long it lasts", () => {
  assert.deepEqual(new Listener().speech(1).speech(20, 0.2).speech(1).totals, [0, 4, 4]);
  const listener = new Listener().speech(600, 0.1);
  const spans = listener.meter.spans(listener.now - 120_000, listener.now);
  assert.ok(spans.length <= 32);
  assert.equal(Math.round(spans.reduce((sum, { missedMs }) => sum + missedMs, 0) / 1000), 12);
});

test("the first 20 ms of a concealment interrupt the speech, but are not missed", () => {
  const listener = Object.assign(new Listener(), { scattered: true });
  assert.deepEqual(listener.speech(1).speech(20, 0.3).speech(1).totals, [0, 6, 2]);
});

test("a stall is missed unless its audio is only delayed or is replayed", () => {
  assert.deepEqual(new Listener().speech(5).outage(10).speech(5).totals, [1, 10, 10]);
  const delayed = new Listener().speech(5).outage(3, true).speech(5);
  assert.deepEqual(delayed.totals, [1, 3, 0]);
  assert.equal(delayed.meter.skippedMs, 0);
  assert.equal(delayed.skip(2).speech(1).meter.skippedMs, 2_000, "the decoder has discarded its buffer");
  const replayed = new Listener().speech(5).outage(2);
  replayed.replays = true;
  assert.deepEqual(replayed.outage(8).speech(5).totals, [1, 10, 0]);
});

test("a report has its own part of a stall that continues", () => {
  const listener = new Listener().speech(5).outage(10);
  assert.deepEqual(listener.meter.spans(12_000, listener.now), [{ stall: true, startMs: 0, lengthMs: 3_000, impairedMs: 3_000, missedMs: 3_000 }]);
});

test("a host is warned only if a problem is common", () => {
  const none = { listeners: 40, speaker: 0, mesh: 0, network: 0, blocked: 0 };
  assert.equal(hearingOf({ ...none, listeners: 0 }), null);
  assert.deepEqual(hearingOf({ ...none, network: 19, mesh: 9 }), { listeners: 40, well: 12, problem: null, affected: 0 });
  assert.deepEqual(hearingOf({ ...none, speaker: 10 }), { listeners: 40, well: 30, problem: "speaker", affected: 10 });
  assert.equal(hearingOf({ ...none, listeners: 2, network: 1 })?.problem, null);
  assert.equal(hearingOf({ ...none, listeners: 1, blocked: 1 })?.problem, "blocked");
});

test("the verdict prefers what the listener can fix, and then the node's cause", () => {
  const fine = { blocked: false, everyoneMuted: false, cause: "good", offline: false, interrupted: false, poorSpeaker: false };
  for (const [symptoms, want] of [
    [{}, "good"],
    [{ quiet: true }, "quiet"],
    [{ blocked: true, everyoneMuted: true }, "blocked"],
    [{ everyoneMuted: true, cause: "network" }, "muted"],
    [{ offline: true, everyoneMuted: true }, "unreachable"],
    [{ cause: "cascade", interrupted: true }, "mesh"],
    [{ cause: "network", poorSpeaker: true }, "network"],
    [{ cause: undefined, interrupted: true, poorSpeaker: true }, "speaker"],
    [{ cause: undefined, interrupted: true }, "unknown"],
  ] as const) {
    assert.equal(verdictOf({ ...fine, ...symptoms }), want, JSON.stringify(symptoms));
  }
});

test("the console lists the worst group first", () => {
  const minutes = (transport: string, good: number, node: number) => ({ transport, good, node, speaker: 0, cascade: 0, network: 0 });
  const nodes = [
    { id: "a", region: "eu", listening: [minutes("udp", 9_999, 1)] },
    { id: "b", region: "us", listening: [minutes("udp", 5, 0), minutes("tcp", 4, 1)] },
    { id: "c", region: "ap" },
  ];
  assert.deepEqual(
    grouped(nodes, "region").map((row) => `${row.name} ${exactPercent(goodShare(row))}`),
    ["us 90.0%", "eu 99.9%"],
  );
});
