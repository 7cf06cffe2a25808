import assert from "node:assert/strict";
import { test } from "node:test";
import { connectDelay } from "../src/client/room/head-start.ts";

const range = (minutes: number, waiting: number, more = {}) =>
  [0, 1].map((random) => connectDelay({ startsAt: new Date(minutes * 60_000).toISOString(), ...more }, waiting, 0, random) / 1000);

test("listeners connect between five and two and a half minutes before the planned start", () => {
  assert.deepEqual(range(60, 10_000), [55 * 60, 57.5 * 60]);
  assert.deepEqual(range(1, 0), [0, 30]);
});

test("a late room or a sound check spreads connections by the size of the audience", () => {
  assert.deepEqual(range(-1, 10_000), [0, 52]);
  assert.deepEqual(range(60, 0, { backstage: { until: "" } }), [0, 2]);
});

test("a start in a year does not overflow the timer", () => {
  assert.ok(Math.max(...range(365 * 24 * 60, 0)) * 1000 < 2 ** 31);
});
