import assert from "node:assert/strict";
import { test } from "node:test";
import { verdictOf } from "../src/client/core/hearing.ts";
import { PlaybackMeter } from "../src/client/core/playback-meter.ts";

test("the client names no cause without a node's evidence", () => {
  const fine = { blocked: false, everyoneMuted: false, cause: undefined, offline: false, interrupted: false, poorSpeaker: false };
  for (const [symptoms, want] of [
    [{}, "good"],
    [{ offline: true, interrupted: true }, "unreachable"],
    [{ offline: true, blocked: true }, "blocked"],
    [{ interrupted: true }, "unknown"],
    [{ interrupted: true, cause: "good" }, "unknown"],
    [{ cause: "unknown" }, "unknown"],
    [{ interrupted: true, cause: "network" }, "network"],
    [{ interrupted: true, cause: "cascade" }, "mesh"],
  ] as const) {
    assert.equal(verdictOf({ ...fine, ...symptoms }), want, JSON.stringify(symptoms));
  }
});

test("a sleep and the reconnect after it are not a stall, whether or not the monotonic clock stops", () => {
  for (const monotonicMs of [0, 60_000]) {
    const meter = new PlaybackMeter();
    const connection = {};
    let [now, wall] = [0, 0];
    const pass = (seconds: number, plays: boolean) => {
      for (let i = 0; i < 10 * seconds; i++) {
        meter.slept((now += 100), (wall += 100));
        meter.observe(now, plays ? { connection, received: now, timestamp: 48 * now, concealedMs: 0, concealments: 0, speech: true } : undefined, false);
      }
    };
    pass(5, true);
    [now, wall] = [now + monotonicMs, wall + 60_000];
    pass(6, false);
    pass(15, true);
    assert.deepEqual(meter.spans(0, now), []);
    pass(6, false);
    assert.equal(meter.spans(0, now).length, 1);
  }
});
