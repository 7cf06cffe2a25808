import assert from "node:assert/strict";
import { afterEach, mock, test } from "node:test";
import type { Excerpt } from "../src/client/core/excerpt.ts";
import { oggPackets, recordsOf } from "../src/client/core/excerpt.ts";
import { Store } from "../src/client/core/store.ts";
import { asView } from "../src/client/core/view.ts";
import type { ResumeOptions } from "../src/client/room/resume.ts";
import { Resume } from "../src/client/room/resume.ts";
import { initialState } from "../src/client/room/session-state.ts";
import { usual } from "../src/client/room/settings.ts";

const epoch = 1_800_000_000_000;
const range = (from: number, to: number): number[] => Array.from({ length: Math.max(0, to - from) }, (_, i) => from + i);
/** The room has a packet every 20 ms, and a pause of 600 ms every four seconds. */
const spoken = (n: number): boolean => n % 200 < 170;
const payloadOf = (n: number): number[] => (spoken(n) ? [0x78, n >> 8, n & 255, 0] : [0x78]);

function record(n: number, level: number, payload: number[]): number[] {
  const header = new DataView(new ArrayBuffer(15));
  header.setBigUint64(0, BigInt(epoch + 20 * n));
  header.setUint32(8, 960 * n);
  header.setUint8(12, level);
  header.setUint16(13, payload.length);
  return [...new Uint8Array(header.buffer), ...payload];
}

function ogg(packets: number[][]): Uint8Array {
  const sizes = (length: number) => [...Array<number>(Math.floor(length / 255)).fill(255), length % 255];
  return Uint8Array.from(
    [[1], [2], ...packets].flatMap((bytes) => [...Array<number>(26).fill(0), sizes(bytes.length).length, ...sizes(bytes.length), ...bytes]),
  );
}

/** blocksOf returns the number of each packet in WebM data, or -1 for silence. */
function blocksOf(bytes: Uint8Array): number[] {
  const blocks: number[] = [];
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at]!;
    at += Math.clz32(first) - 23;
    const size = bytes[at] === 0xff ? 0 : new DataView(bytes.buffer).getUint32(at) & 0xfff_ffff;
    at += bytes[at] === 0xff ? 1 : 4;
    if (first === 0xa3) blocks.push(size === 8 ? bytes[at + 5]! * 256 + bytes[at + 6]! : -1);
    if (first !== 0x18 && first !== 0x1f) at += size; // enter segments and clusters
  }
  return blocks;
}

/** Element plays the frames of a file or a MediaSource. */
class Element extends EventTarget {
  frames: number[] = [];
  complete = false;
  currentTime = 0;
  playbackRate = 1;
  paused = true;
  ended = false;
  readyState = 4;

  set src(url: string) {
    const source = objects[Number(url)] as { parts?: Uint8Array[]; open?: (element: Element) => void };
    Object.assign(this, { frames: source.parts ? blocksOf(source.parts[0]!) : [], complete: !!source.parts, currentTime: 0, ended: false });
    source.open?.(this);
  }

  async play(): Promise<void> {
    this.paused = false;
  }

  pause(): void {
    this.paused = true;
  }

  /** advance plays for 20 ms, and returns the frames that have started. */
  advance(): number[] {
    if (this.paused) return [];
    const index = () => Math.ceil(this.currentTime * 50 - 1e-6);
    const from = index();
    const left = this.frames.length - from;
    if (from > 0) this.readyState = this.complete || left >= (this.readyState < 3 ? 150 : 1) ? 4 : 2; // as Chromium after several underruns
    if (this.readyState < 3) return [];
    this.currentTime = Math.min(this.currentTime + this.playbackRate / 50, this.frames.length / 50);
    const played = this.frames.slice(from, index());
    if (this.complete && index() === this.frames.length) {
      this.paused = this.ended = true;
      this.dispatchEvent(new Event("ended"));
    }
    return played;
  }
}

class Source extends EventTarget {
  static isTypeSupported = (): boolean => true;
  readyState = "open";
  #element = new Element();

  open(element: Element): void {
    this.#element = element;
    queueMicrotask(() => this.dispatchEvent(new Event("sourceopen")));
  }

  addSourceBuffer(): EventTarget {
    const buffer = new EventTarget();
    const appendBuffer = (bytes: Uint8Array) => {
      this.#element.frames.push(...blocksOf(bytes));
      queueMicrotask(() => buffer.dispatchEvent(new Event("updateend")));
    };
    return Object.assign(buffer, { appendBuffer });
  }

  endOfStream(): void {
    this.#element.complete = true;
  }
}

let objects: unknown[] = [];
const realBlob = Blob;
afterEach(() => {
  mock.timers.reset();
  mock.restoreAll();
  Object.assign(globalThis, { Blob: realBlob });
});

/** World is a listener, their network and a node, in virtual time. */
class World {
  readonly shown = new Store(initialState(usual));
  readonly resume: Resume;
  /** The packets with speech that were audible. */
  readonly heard: number[] = [];
  readonly excerpts: number[] = []; // where each requested excerpt starts
  /** The last packet that was spoken, and how many packets later the listener receives it. */
  n: number;
  queue = 0;
  online = true;
  /** Whether the node sends only keepalives, and the first packet that each node has buffered. */
  cutOff = false;
  readonly buffered: Record<string, number> = {};
  refusal: object | undefined;
  #arrived: number;
  #silentMs = 0;
  #element: Element | undefined;
  #muted = false;
  #streams = new Set<() => void>();

  constructor({ mediaSource = true, catchUp = true, start = 0 } = {}) {
    this.n = this.#arrived = start;
    objects = [];
    mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
    mock.method(performance, "now", () => 20 * this.n);
    mock.method(URL, "createObjectURL", (object: unknown) => String(objects.push(object) - 1));
    const FakeBlob = function (this: object, parts: Uint8Array[]) {
      Object.assign(this, { parts });
    };
    Object.assign(globalThis, { MediaSource: Source, Blob: FakeBlob, document: { createElement: () => ({ canPlayType: () => "probably" }) } });
    if (!mediaSource) Reflect.deleteProperty(globalThis, "MediaSource");
    this.shown.set({ view: asView({ id: "r", state: "live" }), settings: { ...usual, catchUp } });
    this.resume = new Resume(
      { shown: this.shown, role: "listener", me: "bob" },
      {
        api: { gate: undefined },
        player: this.#player(),
        silentMs: () => this.#silentMs,
        others: () => ["b", "home"],
        clock: () => epoch + 20 * this.n,
        open: (base, { since }, signal) => this.#open(Math.max(this.buffered[base] ?? 0, Math.ceil((Date.parse(since!) - epoch) / 20)), signal),
        excerpt: async (_, since) => this.#excerpt(Math.max(0, Math.round((since - epoch) / 20))),
      },
    );
    this.resume.start();
  }

  /** pass advances the time. step runs every 20 ms. */
  async pass(seconds: number, step?: () => void): Promise<void> {
    for (const _ of range(0, seconds * 50)) {
      step?.();
      this.n++;
      const arrives = this.online && !this.cutOff && this.n - Math.floor(this.queue) > this.#arrived;
      this.#silentMs = arrives || this.cutOff ? 0 : this.#silentMs + 20;
      if (arrives) this.#arrived = this.n - Math.floor(this.queue);
      if (arrives && !this.#muted && spoken(this.#arrived)) this.heard.push(this.#arrived);
      this.heard.push(...(this.#element?.advance() ?? []).filter((n) => n >= 0));
      if (this.online && this.n % 4 === 0) for (const send of this.#streams) send();
      mock.timers.tick(20);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }

  async outage(seconds: number): Promise<void> {
    this.online = false;
    await this.pass(seconds);
    this.online = true;
  }

  /** unplug does what a phone does when its headphones are removed. */
  unplug(): void {
    this.#element?.pause();
    this.shown.set({ blocked: true });
  }

  #player(): ResumeOptions["player"] {
    const peer = {
      getReceivers: () => [{ getSynchronizationSources: () => [{ rtpTimestamp: 960 * this.#arrived }] }],
      getStats: async () => [
        ["a", { type: "inbound-rtp", timestamp: 0 }],
        ["b", { type: "remote-outbound-rtp", timestamp: 0, remoteTimestamp: epoch + 20 * this.#arrived }],
      ],
    };
    const aside = (signal: AbortSignal) => {
      const element = (this.#element = new Element());
      this.#muted = true;
      signal.addEventListener("abort", () => ((this.#element = undefined), (this.#muted = false)));
      return { element: element as unknown as HTMLAudioElement, unmuteRoom: () => (this.#muted = false) };
    };
    const stats = { peer, report: { values: () => [{ type: "inbound-rtp", packetsReceived: this.#arrived }] } } as never;
    return { stats, base: "a", session: "/whep/s", peer: peer as unknown as RTCPeerConnection, aside };
  }

  /** open streams the last minute at four times real time. */
  async #open(since: number, signal: AbortSignal): Promise<Response> {
    if (this.refusal) throw this.refusal;
    let next = Math.max(since, this.n - 3_000);
    const start = (stream: ReadableStreamDefaultController) => {
      const send = () => {
        const packets = range(next, Math.min(next + 16, this.#arrived + 1));
        next += packets.length;
        const records = packets.flatMap((n) => record(n, spoken(n) ? 20 : 127, payloadOf(n)));
        stream.enqueue(Uint8Array.from(next > this.#arrived ? [...records, ...record(this.#arrived, 254, [])] : records));
      };
      this.#streams.add(send);
      signal.addEventListener("abort", () => (this.#streams.delete(send), stream.close()));
    };
    return { body: new ReadableStream({ start }) } as Response;
  }

  #excerpt(from: number): Excerpt | null {
    this.excerpts.push(from);
    const until = Math.min(from + 3_000, this.n - 100);
    return until > from ? { ogg: ogg(range(from, until).map(payloadOf)), from: epoch + 20 * from, until: epoch + 20 * until } : null;
  }
}

/** wantComplete checks that all speech in a range of packets was heard once and in order. */
function wantComplete(heard: number[], from: number, to: number): void {
  const within = heard.filter((n) => n >= from && n < to);
  const want = range(from, to).filter(spoken);
  const wrong = want.findIndex((n, i) => within[i] !== n);
  assert.equal(wrong, -1, `heard ${within.slice(Math.max(0, wrong - 2), wrong + 3)} in place of ${want[wrong]}`);
  assert.equal(within.length, want.length);
}

for (const [seconds, liveAfter] of [
  [3, 20],
  [10, 60],
  [45, 150],
] as const) {
  test(`after an outage of ${seconds} s, everything plays once and in order, and the listener is live within ${liveAfter} s`, async () => {
    const world = new World();
    await world.pass(5);
    await world.outage(seconds);
    await world.pass(2);
    assert.ok(Math.abs(world.shown.value.behind!.seconds - seconds) <= 1);
    assert.deepEqual([world.shown.value.behind!.controls, world.shown.value.missed], [null, 0]);
    await world.pass(liveAfter - 2);
    assert.equal(world.shown.value.behind, null);
    wantComplete(world.heard, 1, world.n - 50);
  });
}

for (const seconds of [3, 16]) {
  test(`audio that trickles for ${seconds} s and then skips ahead is played completely`, async () => {
    const world = new World();
    await world.pass(5);
    await world.pass(seconds, () => (world.queue += 0.5));
    world.queue = 0;
    const skipped = world.n;
    await world.pass(60);
    assert.equal(world.shown.value.behind, null);
    // The skip is noticed at the next tick, so a few packets after it may play twice.
    const early = (n: number, i: number) => n >= skipped && n < skipped + 6 && world.heard.lastIndexOf(n) !== i;
    wantComplete(
      world.heard.filter((n, i) => !early(n, i)),
      1,
      world.n - 50,
    );
  });
}

test("playback continues after it has run out of audio in a second outage", async () => {
  const world = new World();
  for (const seconds of [4, 10]) {
    await world.pass(3);
    await world.outage(seconds);
  }
  await world.pass(60);
  assert.equal(world.shown.value.behind, null);
  wantComplete(world.heard, 1, world.n - 50);
});

test("a listener whose delay stays high returns to the live audio and stays there", async () => {
  const world = new World();
  await world.pass(5);
  await world.pass(6, () => (world.queue += 0.5));
  await world.pass(15);
  await world.pass(30, () => assert.equal(world.shown.value.behind, null));
  wantComplete(world.heard, 1, world.n - 200);
});

for (const [name, options] of Object.entries({ "the setting is off": { catchUp: false }, "the browser plays only files": { mediaSource: false } })) {
  test(`if ${name}, gaps are offered together for 20 s, and play on request`, async () => {
    const world = new World(options);
    await world.pass(5);
    await world.outage(2.4);
    await world.pass(25, () => assert.equal(world.shown.value.missed, 0));
    for (const [seconds, missed] of [
      [6, 6],
      [4, 10],
    ]) {
      await world.outage(seconds!);
      await world.pass(15);
      assert.equal(world.shown.value.missed, missed);
    }
    await world.pass(6);
    await world.outage(61);
    await world.pass(25, () => assert.equal(world.shown.value.missed, 0));

    const last = world.n;
    await world.outage(6);
    await world.pass(3);
    world.heard.length = 0;
    const outcome = world.resume.play("gap");
    await world.pass(45);
    assert.equal(await outcome, "caught up");
    wantComplete(world.heard, last + 1, last + 1_000);
  });
}

test("a listener whom the node refuses goes live, and is offered the gap", async () => {
  const world = new World();
  await world.pass(5);
  world.refusal = { status: 503 };
  await world.outage(6);
  await world.pass(1);
  assert.deepEqual([world.shown.value.behind, world.shown.value.missed], [null, 6]);
  assert.ok(world.heard.at(-1)! > world.n - 40);
  world.refusal = { status: 404, slug: "nothing-kept" };
  assert.equal(await world.resume.play("gap"), "nothing there");
});

test("a recording plays from its start, through a pause and a change of language, and joins the live audio", async () => {
  const world = new World({ start: 3_500 });
  await world.pass(2);
  world.heard.length = 0;
  const outcome = world.resume.play("recording");
  assert.equal(world.shown.value.behind?.seconds, 0);
  await world.pass(20);
  const { seconds, controls } = world.shown.value.behind!;
  assert.ok(seconds >= 64 && seconds <= 67 && Math.abs(controls!.progress - 0.28) < 0.02, JSON.stringify(world.shown.value.behind));
  assert.deepEqual(world.excerpts, [0]);
  world.resume.setPaused(true);
  await world.pass(30);
  assert.deepEqual([world.shown.value.behind?.controls?.paused, world.shown.value.behind?.seconds], [true, seconds + 30]);
  world.resume.setPaused(false);
  world.resume.reload();
  await world.pass(1);
  assert.ok(Math.abs(world.excerpts[1]! - world.heard.at(-1)!) < 100);
  await world.pass(320);
  assert.equal(await outcome, "caught up");
  wantComplete(world.heard, 0, world.n - 50);
});

for (const homeHasIt of [true, false]) {
  test(`audio that a cut-off node has missed ${homeHasIt ? "comes from the node that has it" : "is reported as lost if no node has it"}`, async () => {
    const world = new World();
    await world.pass(5);
    world.cutOff = true;
    await world.pass(5);
    world.cutOff = false;
    Object.assign(world.buffered, { a: world.n, b: world.n, home: homeHasIt ? 0 : world.n });
    await world.pass(3);
    assert.equal(world.shown.value.lost, homeHasIt ? 0 : 5);
    await world.pass(40);
    assert.deepEqual([world.shown.value.behind, world.shown.value.lost], [null, 0]);
    wantComplete(world.heard, homeHasIt ? 1 : 500, world.n - 50);
  });
}

for (const [seconds, lost] of [
  [52, 0],
  [63, 3],
  [80, 80],
] as const) {
  test(`after an outage of ${seconds} s, audio plays within a second, and ${lost} s are reported as lost`, async () => {
    const world = new World();
    await world.pass(5);
    await world.outage(seconds);
    world.heard.length = 0;
    await world.pass(1);
    assert.deepEqual([world.heard.length > 0, world.shown.value.lost], [true, lost]);
  });
}

test("a recording keeps its position through a system pause, leaving and a long outage", async () => {
  const world = new World({ start: 20_000 });
  void world.resume.play("recording");
  await world.pass(5);
  world.shown.set({ blocked: true });
  await world.pass(5);
  assert.equal(world.shown.value.behind?.controls?.paused, true);
  world.shown.set({ blocked: false });
  await world.pass(5);
  wantComplete(world.heard, 0, 550);
  for (const interrupt of [() => world.resume.stop(), () => world.outage(130)]) {
    await interrupt();
    const last = world.heard.splice(0).at(-1)!;
    world.resume.start();
    void world.resume.play("bookmark");
    await world.pass(5);
    wantComplete(world.heard, last + 1, last + 200);
    assert.ok(world.heard[0]! > last - 20);
  }
  world.resume.goLive();
  assert.equal(world.shown.value.bookmark, 0);
});

// A hidden page's timers run at most once a second, so a pause can begin and end between two ticks.
for (const [name, begin] of Object.entries<(world: World) => Promise<void>>({
  "a gap plays": (world) => world.outage(6).then(() => world.pass(1)),
  "a recording plays": (world) => (void world.resume.play("recording"), world.pass(1)),
  "a recording loads": async (world) => void world.resume.play("recording"),
})) {
  test(`audio continues after a brief pause by the system while ${name}`, async () => {
    const world = new World({ start: 3_500 });
    await world.pass(5);
    await begin(world);
    world.unplug();
    world.shown.set({ blocked: false });
    world.heard.length = 0;
    await world.pass(2);
    assert.ok(world.heard.length > 50, `heard ${world.heard.length} packets`);
  });
}

test("Go live ends playback at once", async () => {
  const world = new World({ start: 3_500 });
  const outcome = world.resume.play("recording");
  await world.pass(2);
  world.resume.goLive();
  await world.pass(1);
  assert.deepEqual([await outcome, world.shown.value.behind], ["stopped", null]);
  assert.ok(world.heard.at(-1)! > 3_600);
});

test("an excerpt's pauses get their length back, and any truncation parses", () => {
  const long = [0x78, ...Array<number>(600).fill(7)];
  const file = ogg([long, ...Array<number[]>(50).fill([0x78]), payloadOf(1)]);
  const records = recordsOf({ ogg: file, from: epoch, until: epoch + 9_040 });
  assert.deepEqual(
    records.map(({ at, payload }) => [at - epoch, payload.length]),
    [
      [0, 601],
      [9_020, 4],
      [9_040, 0],
    ],
  );
  for (const length of range(0, file.length)) assert.ok(oggPackets(file.subarray(0, length)).length < 52);
  for (let seed = 1, i = 0; i < 200; i++) {
    const noise = Uint8Array.from(range(0, 2_000), () => (seed = (seed * 48_271) % 2_147_483_647));
    assert.ok(oggPackets(noise).reduce((sum, { length }) => sum + length, 0) <= noise.length);
  }
});
