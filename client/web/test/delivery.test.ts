import assert from "node:assert/strict";
import { test } from "node:test";
import { Delivery } from "../src/client/core/delivery.ts";

const report = (timestamp: number) => new Map([["r", { type: "remote-inbound-rtp", timestamp }]]);

test("an unmuted microphone stalls 2 s after the last new report", () => {
  const delivery = new Delivery();
  const connection = {};
  delivery.setMuted(0, false);
  assert.equal(delivery.stalled(2_000), true, "no report has arrived");
  delivery.observe(500, connection, report(9_000));
  delivery.observe(2_000, connection, report(9_001));
  delivery.setMuted(2_000, false);
  assert.deepEqual([delivery.stalled(2_499), delivery.stalled(2_500)], [false, true]);
  delivery.observe(3_000, connection, report(11_500));
  assert.equal(delivery.stalled(3_000), false);
  assert.deepEqual([delivery.confirmed(connection), delivery.confirmed({})], [true, false]);
});

test("a muted microphone never stalls", () => {
  const delivery = new Delivery();
  delivery.setMuted(0, false);
  delivery.setMuted(100, true);
  delivery.observe(200, {}, report(9_000));
  assert.equal(delivery.stalled(60_000), false);
});
