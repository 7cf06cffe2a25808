import assert from "node:assert/strict";
import { beforeEach, describe, mock, test } from "node:test";
import { Problem } from "../src/client/core/problem.ts";
import type { Received } from "../src/client/room/guard.ts";
import { Guard } from "../src/client/room/guard.ts";

const settled = () => new Promise((resolve) => setImmediate(resolve));

/** One try to open a session, held by the test. */
interface Try {
  base: string;
  signal: AbortSignal;
  up: () => void;
  fail: (error: Error) => void;
}

describe("guard", () => {
  let now: number;
  let heard: string; // where
  let received: Received | undefined;
  let alive: Set<string>; // who answers
  let asked: string[];
  let tries: Try[];
  let gone: string[];
  let alone: boolean[];
  let guard: Guard;

  beforeEach(() => {
    mock.timers.reset();
    mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
    now = 0;
    heard = "a";
    received = { session: {}, bytes: 1 };
    alive = new Set(["b", "c"]);
    asked = [];
    tries = [];
    gone = [];
    alone = [];
    guard = new Guard({
      received: async () => received && { ...received },
      base: () => heard,
      candidates: () => ["a", "b", "c"].map((base) => ({ base, region: "eu" })),
      ask: (base, signal) => {
        asked.push(base);
        if (alive.has(base)) return Promise.resolve();
        return new Promise((_, reject) => signal.addEventListener("abort", () => reject(new Error("no answer"))));
      },
      go: (base, signal) =>
        new Promise((resolve, reject) => {
          tries.push({ base, signal, up: () => resolve(true), fail: reject });
          signal.addEventListener("abort", () => resolve(false));
        }),
      gone: (base) => gone.push(base),
      alone: (is) => alone.push(is),
      now: () => now,
    });
    guard.start();
  });

  /** pass lets time pass, with something coming at every look or nothing. */
  const pass = async (ms: number, comes: boolean) => {
    for (const end = now + ms; now < end; ) {
      now += 50;
      if (comes && received) received.bytes++;
      mock.timers.tick(50);
      await settled();
    }
  };

  test("stays while anything comes, and while there is no session", async () => {
    await pass(2_000, true);
    received = undefined;
    await pass(2_000, false);
    assert.deepEqual([asked, tries.length], [[], 0]);
  });

  test("measures the time without packets across sessions", async () => {
    await pass(1_000, true);
    await pass(4_000, false);
    received = undefined;
    await pass(3_000, false);
    assert.equal(guard.silentMs, 7_000);
    received = { session: {}, bytes: 0 };
    heard = "b";
    await pass(1_000, true);
    assert.equal(guard.silentMs, 0);
    guard.stop();
    now += 60_000;
    guard.start();
    await pass(50, false);
    assert.equal(guard.silentMs, 0, "the time while it was stopped does not count");
  });

  test("a pause of the page while it reads the statistics is not silence", async () => {
    await pass(1_000, true);
    now += 50;
    mock.timers.tick(50);
    now += 3_000;
    await settled();
    assert.equal(guard.silentMs, 50);
  });

  test("a byte count that falls during an outage does not end it", async () => {
    alive = new Set();
    await pass(1_000, true);
    await pass(2_500, false);
    received!.bytes -= 10; // the browser has discarded an idle candidate pair
    await pass(2_500, false);
    assert.deepEqual([guard.fleeing, alone], [true, [true]]);
    assert.equal(guard.silentMs, 5_000);
  });

  test("after a long outage, it tries within two seconds and lets a slow device connect", async () => {
    await pass(1_000, true);
    for (let seconds = 45; seconds <= 52; seconds++) {
      [alive, tries] = [new Set(), []];
      await pass(1_000 * seconds, false);
      alive.add("a");
      await pass(2_000, false);
      assert.equal(tries.length, 1);
      await pass(2_500, false);
      assert.equal(tries[0]!.signal.aborted, false);
      await pass(1_000, true);
    }
  });

  test("asks the others at once and goes to the first that answers", async () => {
    alive = new Set(["c"]);
    await pass(1_000, true);
    await pass(500, false);
    assert.deepEqual(asked.sort(), ["b", "c"]);
    assert.equal(guard.fleeing, true);
    assert.deepEqual(tries.map(({ base }) => base), ["c"]);
    tries[0]!.up();
    await settled();
    assert.deepEqual([gone, guard.fleeing], [["c"], false]);
  });

  test("a node that is heard again is stayed with", async () => {
    await pass(500, true);
    await pass(500, false);
    assert.equal(tries.length, 1);
    await pass(50, true);
    assert.deepEqual([tries[0]!.signal.aborted, guard.fleeing, gone.length], [true, false, 0]);
    await pass(500, false);
    assert.equal(tries.length, 1, "it is given more time now");
    await pass(500, false);
    assert.equal(tries.length, 2);
  });

  test("a session that does not come up is no way out: the next is tried, and all again after a while", async () => {
    await pass(500, true);
    await pass(500, false);
    const first = tries[0]!.base;
    await pass(1_600, false);
    assert.equal(tries[0]!.signal.aborted, true);
    assert.notEqual(tries[1]!.base, first);
    tries[1]!.fail(new Problem(503, "full", "", [], [], 5_000));
    await pass(1_000, false);
    assert.deepEqual(tries.slice(2).map(({ base }) => base), [first], "who asks for time is given it");
    tries[2]!.up();
    await settled();
    assert.deepEqual(gone, [first]);
  });

  test("where nobody else has the room, the silent node itself is asked, and gone to when it is back", async () => {
    alive = new Set();
    await pass(500, true);
    await pass(10_000, false);
    assert.deepEqual([tries.length, alone], [0, [true]]);
    alive.add("a");
    for (let waited = 0; tries.length === 0 && waited < 5_000; waited += 50) await pass(50, false);
    assert.deepEqual(tries.map(({ base }) => base), ["a"]);
    tries[0]!.up();
    await settled();
    assert.deepEqual([gone, alone, guard.fleeing], [["a"], [true, false], false]);
  });

  test("a node that says goodbye is left at once, whatever still comes from it", async () => {
    await pass(500, true);
    guard.leaving();
    await pass(200, true);
    assert.deepEqual([tries.length, tries[0]!.signal.aborted, guard.fleeing], [1, false, true]);
    tries[0]!.up();
    await settled();
    received = { session: {}, bytes: 0 };
    await pass(500, true);
    await pass(500, false);
    assert.equal(tries.length, 2, "the next node is looked after as well");
  });

  test("a session that came otherwise ends the search", async () => {
    await pass(500, true);
    await pass(500, false);
    received = { session: {}, bytes: 1 };
    await pass(50, true);
    assert.deepEqual([tries[0]!.signal.aborted, guard.fleeing], [true, false]);
  });

  test("stopped, it does nothing more", async () => {
    await pass(500, true);
    await pass(500, false);
    guard.stop();
    await pass(5_000, false);
    assert.deepEqual([tries.length, tries[0]!.signal.aborted, guard.fleeing], [1, true, false]);
  });
});
