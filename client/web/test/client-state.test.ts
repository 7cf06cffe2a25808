import assert from "node:assert/strict";
import { test } from "node:test";
import { Downlink } from "../src/client/core/downlink.ts";
import { reuse } from "../src/client/core/reuse.ts";

test("reuse keeps the identity of unchanged parts", () => {
  const before = {
    title: "Tides",
    people: [
      { user: "ada", muted: true },
      { user: "bob", muted: true },
    ],
    reactions: { "👏": 1 },
  };
  assert.equal(reuse(before, structuredClone(before)), before);
  const next = {
    ...structuredClone(before),
    people: [
      { user: "cyd", muted: true },
      { user: "ada", muted: true },
      { user: "bob", muted: false },
    ],
  };
  const after = reuse(before, next);
  assert.deepEqual(after, next);
  assert.equal(after.reactions, before.reactions);
  assert.equal(after.people[1], before.people[0], "a person who moved in the list");
  assert.equal(before.people[1]?.muted, true);
});

test("reuse returns a value equal to the new one", () => {
  const values = [
    "null",
    "0",
    "{}",
    "[]",
    "[1]",
    "[1,2]",
    "[null]",
    '{"0":1}',
    '{"a":null}',
    '{"b":null}',
    '{"a":{}}',
    '{"a":[]}',
    '{"__proto__":{}}',
    '{"constructor":{}}',
    '[{"user":"a"},{"user":"b"}]',
    '[{"user":"b"},{"user":"a"}]',
  ];
  for (const before of values) for (const next of values) assert.equal(JSON.stringify(reuse(JSON.parse(before), JSON.parse(next))), next, `after ${before}`);
});

test("a downlink is poor during loss or delay, and recovers after three good samples", () => {
  const downlink = new Downlink();
  const total = { packetsLost: 0, packetsReceived: 0 };
  const steps: Array<[lost: number, received: number, rtt: number, poor: boolean]> = [
    [0, 100, 0.05, false],
    [2, 12, 0.05, false], // a silent room
    [4, 96, 0.05, false],
    [10, 90, 0.05, true],
    [0, 100, 0.05, true],
    [0, 100, 0.05, true],
    [0, 100, 0.05, false],
    [0, 100, 0.6, true],
  ];
  for (const [i, [lost, received, rtt, poor]] of steps.entries()) {
    total.packetsLost += lost;
    total.packetsReceived += received;
    const report = new Map(Object.entries({ audio: { type: "inbound-rtp", ...total }, pair: { selected: true, currentRoundTripTime: rtt } }));
    assert.equal(downlink.observe(report), poor, `sample ${i}`);
  }
});
