import assert from "node:assert/strict";
import { test } from "node:test";
import type { Frame, Packet } from "../src/client/core/backlog.ts";
import { Backlog, duration, mayRejoin, PacketParser, rateOf } from "../src/client/core/backlog.ts";
import { LivePosition } from "../src/client/core/live-position.ts";

const epoch = 1_800_000_000_000;
/** The RTP timestamps of the first node wrap during the tests. */
const nodeA = 2 ** 32 - 48_000;
const nodeB = 123_456_789;

/** packet returns the nth packet of 20 ms, as a node has stored it. */
const packet = (n: number, node = nodeA, jitter = 0): Packet => ({
  at: epoch + 20 * n + jitter,
  timestamp: (node + 960 * n) >>> 0,
  level: 20,
  payload: Uint8Array.of(0x78, n >> 8, n & 255),
});
const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, i) => from + i);
const mark = (n: number, level = 254): Packet => ({ at: epoch + 20 * n, timestamp: 0, level, payload: new Uint8Array() });
/** numbers returns the number of each frame's packet, or -1 for silence. */
const numbers = (frames: Frame[]): number[] => frames.map(({ payload: [toc, high = 0, low = 0] }) => (toc === 0x78 ? high * 256 + low : -1));

function seeded(seed: number): () => number {
  return () => (seed = (seed * 1_664_525 + 1_013_904_223) % 2 ** 32) / 2 ** 32;
}

function encode({ at, timestamp, level, payload }: Packet): number[] {
  const header = new DataView(new ArrayBuffer(15));
  header.setBigUint64(0, BigInt(at));
  header.setUint32(8, timestamp);
  header.setUint8(12, level);
  header.setUint16(13, payload.length);
  return [...new Uint8Array(header.buffer), ...payload];
}

test("the parser returns the same records however the stream is split", () => {
  const records = [...range(0, 50).map((n) => packet(n)), mark(50), mark(51, 255)];
  const bytes = Uint8Array.from(records.flatMap(encode));
  for (const seed of range(1, 30)) {
    const random = seeded(seed);
    const parser = new PacketParser();
    const got: Packet[] = [];
    for (let at = 0; at < bytes.length;) got.push(...parser.push(bytes.subarray(at, (at += Math.floor(random() * 60)))));
    assert.deepEqual(got, records);
  }
});

test("arbitrary bytes yield a bounded amount of audio", () => {
  for (const seed of range(1, 200)) {
    const random = seeded(seed);
    const backlog = new Backlog(packet(0));
    const bytes = Uint8Array.from({ length: 600 }, () => (random() < 0.6 ? 0 : Math.floor(random() * 256)));
    backlog.add(new PacketParser().push(bytes));
    assert.ok(backlog.take(2_000).length < 1_000);
  }
});

test("duration follows the table of contents", () => {
  const packets = [[0x78], [0xf8], [0x18], [0x60], [0xe0], [0x79], [0x7b, 3]];
  assert.deepEqual(
    packets.map((bytes) => duration(Uint8Array.from(bytes))),
    [20, 20, 60, 10, 2.5, 40, 60],
  );
});

test("playback continues with the packet after the last one heard, and repeats none when requests overlap", () => {
  for (const seed of range(1, 30)) {
    const random = seeded(seed);
    const backlog = new Backlog({ ...packet(99), at: packet(99).at - 400 }); // the clock is only an estimate
    const frames: Frame[] = [];
    for (let end = 150; end <= 600; end += 50) {
      const batch = range(end - 120, end).map((n) => packet(n, nodeA, Math.floor(random() * 60)));
      backlog.add(batch.sort((a, b) => a.at - b.at));
      frames.push(...backlog.take(random() * 20 * end));
    }
    frames.push(...backlog.take(Infinity));
    assert.deepEqual(numbers(frames), range(100, 600));
    assert.ok(frames.every(({ time }, i) => time === 20 * i));
  }
});

test("playback continues at another node", () => {
  const backlog = new Backlog(packet(99));
  backlog.add(range(50, 200).map((n) => packet(n)));
  backlog.add(range(150, 300).map((n) => packet(n, nodeB)));
  assert.deepEqual(numbers(backlog.take(Infinity)), range(100, 300));
});

test("short pauses are kept, and long ones are shortened", () => {
  const backlog = new Backlog(packet(0));
  backlog.add([packet(500), packet(511), packet(1_000)]);
  const silence = (n: number) => range(0, n).map(() => -1);
  assert.deepEqual(numbers(backlog.take(Infinity)), [500, ...silence(10), 511, ...silence(20), 1_000]);
  assert.deepEqual(
    [0, 220, 640].map((time) => backlog.clockAt(backlog.playedAt(time))),
    [500, 511, 1_000].map((n) => packet(n).at),
  );
});

test("discarded packets do not play unless they arrive again", () => {
  const backlog = new Backlog(packet(0));
  backlog.add(range(1, 300).map((n) => packet(n)));
  assert.deepEqual(numbers(backlog.take(1_000)), range(1, 51));
  backlog.discard();
  backlog.add([...range(1, 100), ...range(200, 300)].map((n) => packet(n)));
  assert.deepEqual(
    numbers(backlog.take(Infinity)).filter((n) => n >= 0),
    [...range(51, 100), ...range(200, 300)],
  );
});

test("playback returns to the live audio only in a pause that it has reached", () => {
  const backlog = new Backlog(packet(0));
  backlog.add([...range(1, 100).map((n) => packet(n)), mark(101)]);
  assert.equal(mayRejoin(backlog, 1_800, 2_000), false, "the speech continues");
  backlog.add([mark(112)]);
  assert.equal(mayRejoin(backlog, 1_800, 2_200), true);
  assert.equal(mayRejoin(backlog, 1_000, 2_200), false, "a second of speech is left");
  assert.equal(mayRejoin(backlog, 1_800, 1_500), false, "the live audio would repeat speech");
  assert.equal(mayRejoin(backlog, 1_800, 3_000), false, "the stream lags, and speech may have begun");
  assert.deepEqual([rateOf(backlog, 0, 2_200, 1), rateOf(backlog, 0, 40_000, 1), rateOf(backlog, 2_000, 2_200, 1.25)], [1.25, 1.5, 1]);
  backlog.add([mark(113, 255)]);
  assert.equal(backlog.ended, true);
});

test("a queue in the network does not move the position of the live audio", () => {
  const live = new LivePosition();
  const connection = {};
  const report = (now: number, sent: number) =>
    live.report(now, connection, [
      ["a", { type: "inbound-rtp", timestamp: 5e6 + now }],
      ["b", { type: "remote-outbound-rtp", timestamp: 5e6 + now, remoteTimestamp: epoch + sent }],
    ]);
  live.played(0, connection, packet(0).timestamp);
  assert.equal(live.at(0), undefined);
  report(0, 0);
  report(9_000, 5_000);
  live.played(9_000, connection, packet(250).timestamp);
  const error = live.at(9_000)!.at - packet(250).at;
  assert.ok(error < 0 && error > -200, `the estimate is off by ${error} ms`);
  assert.equal(live.at(10_000)!.timestamp, packet(300).timestamp);
});
