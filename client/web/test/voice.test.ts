// What the page says about the microphone is what happens to the user's voice, live and in the recording.
import assert from "node:assert/strict";
import { test } from "node:test";
import { BackgroundRoom } from "../src/client/room/background.ts";
import { voiceOf } from "../src/client/room/session-state.ts";
import { speak, text } from "../src/text/text.ts";
import { guardMicrophone, showsMuteButton } from "../src/ui/room/microphone-guard.ts";
import { World } from "./speaker-world.ts";

async function onAir(options?: ConstructorParameters<typeof World>[0]): Promise<World> {
  const world = new World(options);
  await speak("en", []);
  await world.pass(400);
  await world.session.openMicrophone();
  await world.pass(400);
  void world.session.setMuted(false);
  await world.pass(1_000);
  assert.equal(world.words.status, "You are live");
  return world;
}

async function outage(world: World, ms: number): Promise<void> {
  world.setOnline(false);
  await world.pass(ms);
  world.setOnline(true);
  await world.pass(15_000);
}

/** Story plays random steps, and tracks what the user expects without looking at the client's own flags. */
class Story {
  readonly log: string[] = [];
  readonly #world: World;
  readonly #decisions: Array<{ at: number; add: boolean }> = [];
  #wanted = true; // the user has unmuted since the last mute, sleep or long outage
  #closed = 0; // when the microphone was last closed
  #online = Date.now();
  #offline = 0;
  #uploads = 0;

  constructor(world: World) {
    this.#world = world;
    world.check = () => this.#check();
  }

  async step(): Promise<void> {
    const world = this.#world;
    const { session } = world;
    const { settings, unsent, resolveUnsent } = session.shown.value;
    const closes = (action: () => unknown) => () => ((this.#wanted = false), action());
    const decide = (add: boolean) => () => unsent > 0 && (this.#decisions.push({ at: Date.now(), add }), resolveUnsent?.(add));
    const steps: Record<string, () => unknown> = {
      unmute: () => ((this.#wanted = true), (this.#online = Date.now()), (settings.push ? session.hold(true) : session.setMuted(false)).catch(() => undefined)),
      mute: closes(() => (settings.push ? session.hold(false) : session.setMuted(true))),
      sleep: closes(() => world.sleep(pick([11_000, 600_000]), pick([true, false]))),
      unplug: closes(() => world.device("ended")),
      pushToTalk: closes(() => session.configure({ ...settings, push: !settings.push })),
      select: () => session.configure({ ...settings, device: String(Math.random()) }),
      offline: () => world.setOnline(false),
      online: () => world.setOnline(true),
      call: () => world.device(pick(["mute", "unmute", "unmute"])),
      hostMutes: () => world.change({ muted: true }),
      consent: () => world.change({ consents: pick([true, true, false]) }),
      muteSwitch: () => (world.switchedOff = pick([true, false, false])),
      captureGap: () => (world.capturing = false),
      play: () => world.play(),
      stop: () => world.played?.stop(),
      add: decide(true),
      discard: decide(false),
    };
    const likely = unsent > 0 ? pick(["add", "discard"]) : !world.online ? "online" : world.open ? "offline" : "unmute";
    const name = pick([likely, pick(Object.keys(steps))]);
    const ms = name === "offline" ? pick([1_000, 4_000, 4_000, 12_000, 66_000]) : pick([200, 1_000, 3_000, 8_000]);
    this.log.push(`${name} ${ms}`);
    Promise.resolve(steps[name]!()).catch((error: unknown) => world.errors.push(error));
    await world.pass(ms);
    world.capturing = true;
  }

  #check(): void {
    const world = this.#world;
    const { status } = world.words;
    const now = Date.now();
    if (world.online) this.#online = now;
    else this.#offline = now;
    if (!world.open) this.#closed = now;
    if (now - this.#online > (world.open ? 63_000 : 70_000) && now - this.#closed > 63_000) this.#wanted = false;
    assert.equal(world.open, status !== "You are muted", `the track contradicts "${status}"`);
    assert.ok(this.#wanted || !world.open, "the microphone is open without a press");
    if (world.online && world.room.muted) assert.ok(!world.file.audible, "a file plays for a muted user");
    if (status === "You are live") assert.ok(now - Math.max(world.heard, this.#closed) <= 3_000, "live, but not heard");
    if (status === "No one can hear you" && now - this.#offline > 20_000) assert.fail("unheard without an outage");
    for (const { at, spoken } of world.uploads.slice(this.#uploads)) {
      const said = world.said.get(spoken)!;
      assert.ok(said.status !== "You are muted" && said.warning !== text.room.unheardHint, `uploaded what was said under "${said.status}"`);
      assert.ok(
        this.#decisions.some((decision) => decision.add && decision.at >= spoken),
        "uploaded without a press",
      );
      assert.ok(Math.abs(at - spoken) <= 20, `uploaded ${spoken - at} ms early`);
    }
    this.#uploads = world.uploads.length;
  }
}

const pick = <T>(choices: T[]): T => choices[Math.floor(Math.random() * choices.length)]!;

test("the page's words match the microphone and the uploads in random stories", async () => {
  const { ROTUNDA_SEED: only, ROTUNDA_THOROUGH: thorough } = process.env;
  let uploads = 0;
  for (const seed of only ? [Number(only)] : Array(thorough ? 200 : 8).keys()) {
    let state = seed;
    Math.random = () => (state = (Math.imul(state, 1664525) + 1013904223) >>> 0) / 2 ** 32;
    const world = await onAir({ encodes: seed % 4 !== 3 });
    const story = new Story(world);
    try {
      for (let step = 0; step < 50; step++) await story.step();
    } catch (error) {
      throw new Error(`ROTUNDA_SEED=${seed}: ${String(error)} after ${story.log.join(", ")}`, { cause: error });
    }
    uploads += world.uploads.length;
  }
  assert.ok(only || uploads > 0, "no story uploaded anything");
});

test("a mute during an outage reaches the room later, without an error", async () => {
  const world = await onAir();
  world.setOnline(false);
  const muting = world.session.setMuted(true).catch((error: unknown) => world.errors.push(error));
  await outage(world, 12_000);
  await muting;
  assert.deepEqual([world.words.status, world.room.muted, world.errors], ["You are muted", true, []]);
});

test("a speaker stays on air after 40 s offline, and only a bot does after a sleep", async () => {
  for (const bot of [false, true]) {
    const world = await onAir();
    world.change({ bot });
    await outage(world, 40_000);
    assert.equal(world.words.status, "You are live");
    world.sleep(600_000, true);
    await world.pass(5_000);
    assert.deepEqual([world.open, world.room.muted, world.session.shown.value.wasAway], [bot, !bot, !bot]);
  }
});

test("discarded speech is not uploaded with a later outage", async () => {
  const world = await onAir();
  await outage(world, 5_000);
  assert.equal(world.session.shown.value.unsent, 5);
  world.session.shown.value.resolveUnsent?.(false);
  const discarded = Date.now();
  world.latency = 60;
  await world.pass(1_000);
  await outage(world, 4_000);
  world.session.shown.value.resolveUnsent?.(true);
  await world.pass(1_000);
  assert.deepEqual([world.uploads.length, world.uploads.every(({ spoken }) => spoken > discarded)], [200, true]);
});

test("discarded speech is not uploaded when the readings of the node's clock differ", async () => {
  const world = await onAir();
  const { shown } = world.session;
  world.latency = 60;
  await outage(world, 5_000);
  world.latency = 120;
  for (const stalled of [true, false]) shown.set({ stalled }); // the client asks again, and finds more packets at the outage's start
  await world.pass(3_000);
  shown.value.resolveUnsent?.(false);
  const discarded = Date.now();
  world.latency = 0;
  await world.pass(1_000);
  await outage(world, 4_000);
  shown.value.resolveUnsent?.(true);
  await world.pass(1_000);
  assert.deepEqual([world.uploads.length, world.uploads.filter(({ spoken }) => spoken <= discarded).length], [200, 0]);
});

test("speech is offered however briefly the page said that it was kept", async () => {
  let kept = 0;
  for (const ms of [1_800, 2_000, 2_200]) {
    const world = await onAir();
    let said = false;
    world.session.shown.subscribe(() => (said ||= voiceOf(world.session) === "kept"));
    await outage(world, ms);
    if (said) kept++;
    assert.equal(world.session.shown.value.unsent > 0, said, `after ${ms} ms`);
  }
  assert.ok(kept > 0);
});

test("without the option to ask, an outage is uploaded whole and on time, also after a gap in the capture", async () => {
  const world = await onAir({ ask: false });
  world.capturing = false;
  await world.pass(3_000);
  world.capturing = true;
  await outage(world, 5_000);
  assert.deepEqual([world.uploads.length, world.uploads.filter(({ at, spoken }) => at !== spoken).length], [250, 0]);
});

test("digital silence is reported unless another speaker talks, and a quiet room is not", async () => {
  const world = await onAir();
  for (const [switchedOff, otherSpeaks, warns] of [
    [false, false, false],
    [true, true, false],
    [true, false, true],
    [false, false, false],
  ]) {
    Object.assign(world, { switchedOff, otherSpeaks });
    await world.pass(12_000);
    assert.equal(world.words.warning.startsWith("Your microphone is silent"), warns);
  }
});

test("a file continues through the user's own mute, and ends at a moderator's or after a sleep", async () => {
  const world = await onAir();
  const after = async (action: unknown, [open, audible, muted]: boolean[]) => {
    await Promise.all([action, world.pass(2_000)]);
    assert.deepEqual([world.open, world.file.audible, world.room.muted, world.errors], [open, audible, muted, []]);
  };
  await after(world.play(), [true, true, false]);
  await after(world.session.setMuted(true), [false, true, false]);
  await after(world.play(), [false, true, false]);
  await after(world.session.setMuted(false), [true, true, false]);
  await after(world.change({ muted: true }), [false, false, true]);
  await after(world.play(), [false, true, false]);
  await after(world.played?.stop(), [false, false, true]);
  await after(world.play(), [false, true, false]);
  world.sleep(600_000, true);
  await after(await world.pass(5_000), [false, false, true]);
});

test("a file continues after a stall of the audio thread, and ends with an error if the stall lasts", async () => {
  const world = await onAir();
  world.play();
  await world.pass(2_000);
  const stall = async (ms: number) => {
    world.stalled = true;
    await world.pass(ms);
    world.stalled = false;
    await world.pass(1_000);
    return [world.file.audible, world.errors.length];
  };
  assert.deepEqual(await stall(14_000), [true, 0]);
  assert.deepEqual(await stall(16_000), [false, 1]);
});

test("a file waits for an audio device that is slow to start, and fails if the device never starts", async () => {
  const world = await onAir();
  const start = async (ms: number) => {
    world.suspended = true;
    await world.pass(400);
    world.play();
    await world.pass(ms);
    assert.equal(world.file.audible, false);
    world.suspended = false;
    await world.pass(2_000);
    return [world.file.audible, world.errors.map(String)];
  };
  assert.deepEqual(await start(10_000), [true, []]);
  assert.deepEqual(await start(17_000), [false, ["Error: stopped"]]);
});

test("a speaker returns on air after a brief interruption, and stays muted after a call", async () => {
  for (const [ms, open] of [
    [4_000, true],
    [30_000, false],
  ] as const) {
    const world = await onAir();
    world.device("mute");
    await world.pass(ms);
    world.device("unmute");
    await world.pass(2_000);
    assert.deepEqual([ms, world.open, world.room.muted], [ms, open, !open]);
    world.session.close();
  }
});

test("the page releases a microphone that sends without a mute button, but not when one button replaces another", async () => {
  const world = await onAir();
  guardMicrophone(world.session);
  showsMuteButton(world.session)();
  const remove = showsMuteButton(world.session);
  await world.pass(1_000);
  assert.equal(world.open, true);
  remove();
  await Promise.resolve();
  assert.deepEqual([world.open, world.session.shown.value.microphone], [false, "off"]);

  await Promise.all([world.session.openMicrophone(), world.pass(2_000)]);
  assert.equal(world.session.shown.value.microphone, "on");
  world.check = () => assert.equal(world.open, false);
  void world.session.setMuted(false);
  await world.pass(2_000);
  assert.equal(world.session.shown.value.microphone, "off");
});

test("a turn opens the microphone in the room, but not after the user has gone to the lobby", async () => {
  for (const leaves of [false, true]) {
    const world = new World();
    world.change({ stage: "queued", turns: true });
    await world.pass(400);
    const leave = new BackgroundRoom(() => undefined).show("r1", world.session, () => undefined);
    await world.session.ask("", { unmuteAtTurn: true });
    if (leaves) leave();
    world.change({});
    await world.pass(1_000);
    world.change({ stage: "on" });
    await world.pass(2_000);
    assert.deepEqual([world.open, world.session.shown.value.microphone, world.errors], [!leaves, leaves ? "off" : "on", []]);
    world.session.close();
  }
});
