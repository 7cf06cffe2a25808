import assert from "node:assert/strict";
import { test } from "node:test";
import type { Places } from "../src/client/core/stage-order.ts";
import { arrange, empty, frontMax, hasLeft, keepOrder } from "../src/client/core/stage-order.ts";

const people = (n: number) => Array.from({ length: n }, (_, i) => `p${i}`);

/** stage returns a stage of n people with a fake clock. */
function stage(n: number) {
  let places: Places = empty;
  let now = 0;
  let here = people(n);
  const look = (speaking: string[], still = false) => (places = arrange(places, { people: here, speaking, now, still }));
  look([]);
  return {
    get order() {
      return places.order;
    },
    /** talk lets these people speak for ms, and updates the order every 500 ms. */
    talk(ms: number, speaking: string[], still = false) {
      for (const end = now + ms; now < end;) {
        now += 500;
        look(speaking, still);
      }
    },
    become(next: string[]) {
      here = next;
      look([]);
    },
  };
}

test("a speaker swaps with the front person who was silent longest", () => {
  const s = stage(20);
  s.talk(5_000, ["p1"]);
  s.talk(5_000, ["p5"]);
  s.talk(5_000, ["p12"]);
  assert.deepEqual(
    s.order,
    people(20).map((user) => (user === "p12" ? "p7" : user === "p7" ? "p12" : user)),
  );
});

test("brief speech does not change the order", () => {
  const s = stage(20);
  for (let i = frontMax; i < 20; i++) {
    s.talk(1_000, [`p${i}`]);
    s.talk(1_500, []);
  }
  assert.deepEqual(s.order, people(20));
});

test("moves are seconds apart when many people talk", () => {
  const s = stage(20);
  const orders = new Set<readonly string[]>();
  for (let i = 0; i < 40; i++) {
    s.talk(500, ["p10", "p11", "p12", "p13"]);
    orders.add(s.order);
  }
  assert.equal(orders.size, 5, "four moves in 20 seconds");
  assert.deepEqual(s.order.slice(0, 4), ["p0", "p1", "p2", "p3"]);
  assert.deepEqual([...s.order.slice(4, frontMax)].sort(), ["p10", "p11", "p12", "p13"]);
});

test("the order is stable for front speakers, before a click, and on a small stage", () => {
  const s = stage(20);
  s.talk(9_000, ["p3"]);
  s.talk(9_000, ["p15"], true);
  assert.deepEqual(s.order, people(20));
  const few = stage(frontMax);
  few.talk(9_000, ["p5"]);
  assert.deepEqual(few.order, people(frontMax));
});

test("newcomers are appended, and departures keep the order", () => {
  const s = stage(10);
  const before = s.order;
  s.talk(3_000, []);
  assert.equal(s.order, before, "the same array: nothing is to be drawn");
  s.talk(3_000, ["p9"]);
  assert.deepEqual(s.order, ["p0", "p1", "p2", "p3", "p4", "p5", "p6", "p9", "p8", "p7"]);
  s.become(["p0", "new", "p2", "p3", "p4", "p5", "p6", "p7", "p8", "p9"]);
  assert.deepEqual(s.order, ["p0", "p2", "p3", "p4", "p5", "p6", "p9", "p8", "p7", "new"]);
});

test("newcomers move no one, and neither do leavers while the list is in use", () => {
  const users = (names: string) => [...names].map((user) => ({ user }));
  assert.deepEqual(keepOrder(users("abc"), users("dcba"), false), users("abcd"));
  assert.deepEqual(keepOrder(users("abc"), users("dcb"), false), users("bcd"));
  assert.deepEqual(keepOrder(users("abc"), users("dcb"), true), users("abc"));
  assert.deepEqual(keepOrder(users("abc"), users("edcb"), true), users("abce"));
});

test("the stage hides a speaker who has been away for 30 s, unless they may still be heard", () => {
  const at = "2030-01-01T00:00:00Z";
  const speaker = { name: "Bob", role: "speaker", muted: true, ssrc: 1, live: false, away: at } as const;
  const after = (seconds: number, change = {}) => hasLeft({ ...speaker, ...change }, Date.parse(at) + seconds * 1000);
  assert.deepEqual([after(29), after(30)], [false, true]);
  assert.deepEqual([after(59, { lost: at }), after(60, { lost: at })], [false, true]);
  assert.deepEqual([after(99, { away: null }), after(99, { live: true }), after(99, { role: "cohost" })], [false, false, false]);
});
