import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import type { QuestionState } from "../src/client/core/questions.ts";
import { QuestionClient } from "../src/client/room/questions.ts";
import { storedParticipation } from "../src/client/room/stored-participation.ts";
import { CrowdedWorld } from "./overflow-world.ts";

let world: CrowdedWorld;
afterEach(() => {
  assert.deepEqual(world.errors, []);
  world.session.close();
});

const plays = (withinMs: number) => world.until("the CDN's audio plays", withinMs, () => world.audible && world.session.phase === "live");
const waits = (withinMs: number) => world.until("the listener is in line", withinMs, () => world.position === 3 && !world.audible);
const verdict = async () => (await world.settle(world.session.reports.diagnose())).verdict;
const questions = () => new QuestionClient(world.session);
const list = () => world.settle(world.session.api.send<QuestionState>("GET", "/questions"));

async function listen(options?: ConstructorParameters<typeof CrowdedWorld>[0]): Promise<void> {
  world = new CrowdedWorld(options);
  await plays(3_000);
}

test("a listener who returns from an interpretation hears the CDN at once", async () => {
  await listen();
  world.session.setLanguage("es");
  await waits(1_000);
  assert.equal(world.session.shown.value.delayed, false);
  await world.pass(1_000);
  world.session.setLanguage("");
  await plays(2_000);
});

test("a listener also returns when the channel is removed, or attendance is no longer kept", async () => {
  await listen();
  world.session.setLanguage("es");
  await waits(1_000);
  world.change({ interpretation: undefined });
  await plays(2_000);
  world.change({ attendance: {} });
  await waits(8_000);
  world.change({ attendance: undefined });
  await plays(2_000);
});

test("a listener also returns at once if that becomes possible during an offer", async () => {
  await listen();
  world.change({ attendance: {} });
  await waits(8_000);
  world.nodeDelayMs = 300;
  await world.until("the next offer is under way", 13_000, () => world.session.shown.value.sound.at === "connecting");
  world.change({ attendance: undefined });
  await plays(3_000);
});

test("a language that the room lacks does not keep a listener from the CDN", async () => {
  await listen();
  world.reload();
  world.session.setLanguage("fr");
  await plays(3_000);
  assert.deepEqual(world.requests, []);
});

for (const failure of ["down", "hangs"] as const) {
  test(`a listener waits in line while the CDN ${failure === "down" ? "is down" : "hangs"}, keeps their position, and then returns`, async () => {
    await listen();
    world.cdn = failure;
    await waits(20_000);
    for (let seconds = 0; seconds < 70; seconds++) {
      await world.pass(1_000);
      assert.equal(world.position, 3);
    }
    world.cdn = "up";
    await plays(15_000);
  });
}

test("the author of a question receives an invitation, also after a reload", async () => {
  await listen();
  await world.settle(questions().ask("Why?"));
  for (const reloads of [false, true]) {
    if (reloads) world.reload();
    world.change({ invitations: {} });
    await plays(3_000);
    world.requests.length = 0;
    world.change({ invitations: { bob: { by: "ada" } } });
    await world.until("the page asks for a place", 1_000, () => world.requests.includes("POST /whep"));
    assert.ok(world.session.shown.value.view?.invitations["bob"]);
    world.change({ invitations: {} });
  }
});

test("the author of a question hears the room's last words, although their feed reports the end earlier", async () => {
  await listen();
  await world.settle(questions().ask("Why?"));
  await world.pass(4_000);
  world.change({ state: "ended" });
  await world.pass(2_000);
  assert.deepEqual([world.audible, world.session.phase], [true, "live"]);
  await world.until("the room ends", 5_000, () => world.session.phase === "ended" && !world.audible);
});

test("a reload keeps the user's votes and questions, and only the latter need a node", async () => {
  await listen();
  await world.settle(questions().vote("q1"));
  world.requests.length = 0;
  world.reload();
  await plays(3_000);
  assert.equal((await list()).questions[0]?.voted, true);
  assert.equal((await world.settle(questions().poll(1))).choice, undefined);
  assert.deepEqual(world.requests, []);

  await world.settle(questions().vote("q1", false));
  assert.equal((await list()).questions[0]?.voted, false);
  await world.settle(questions().voteInPoll(1, 0));
  await world.settle(questions().ask("Why?"));
  world.reload();
  await plays(3_000);
  assert.equal((await world.settle(questions().poll(1))).choice, 0);
  assert.equal((await list()).own.length, 1);
});

test("a listener whom a node sends to the CDN keeps what they did on another device", async () => {
  world = new CrowdedWorld({ arrives: false });
  Object.assign(world.own, { asked: true, voted: true, choice: 1 });
  await plays(3_000);
  assert.equal((await world.settle(questions().poll(1))).choice, 1);
  assert.equal((await list()).own.length, 1);
  assert.ok(world.session.participation.has("/questions/q1/vote"));
});

test("stored participation belongs to one user and one room", () => {
  storedParticipation("a", () => "bob").add("/questions");
  const has = (room: string, user: string) => storedParticipation(room, () => user).has("/questions");
  assert.deepEqual([has("a", "bob"), has("a", "cyd"), has("b", "bob")], [true, false, false]);
});

for (const situation of ["at the CDN", "with a feed", "in line", "after another tap"]) {
  test(`a lock stops a listener ${situation} without an error, and the unlock resumes their audio`, async () => {
    await listen();
    if (situation === "with a feed") await world.settle(questions().ask("Why?"));
    if (situation === "in line") world.session.setLanguage("es");
    await world.pass(1_000);
    world.change({ locked: true });
    await world.until("the listener is locked out", 15_000, () => world.session.shown.value.lockedOut);
    world.session.setLanguage("");
    if (situation === "after another tap") world.session.join();
    await world.pass(1_000);
    world.requests.length = 0;
    await world.pass(20_000);
    assert.deepEqual([world.audible, world.session.shown.value.lockedOut, world.session.phase], [false, true, "preview"]);
    assert.ok(!world.requests.includes("POST /whep"));
    world.change({ locked: false });
    await plays(7_000);
  });
}

test("a listener who leaves a locked room stays silent after the unlock", async () => {
  await listen();
  world.change({ locked: true });
  await world.until("the listener is locked out", 5_000, () => world.session.shown.value.lockedOut);
  world.session.leave();
  world.change({ locked: false });
  await world.pass(10_000);
  assert.deepEqual([world.audible, world.session.shown.value.view?.locked], [false, false]);
});

test("a CDN that raises the browser's TTL neither hides a lock nor repeats audio", async () => {
  world = new CrowdedWorld();
  world.raisesTTL = true;
  await plays(3_000);
  await world.pass(16_000);
  world.change({ locked: true });
  await world.until("the listener is locked out", 5_000, () => world.session.shown.value.lockedOut);
  assert.deepEqual(world.segments, [...new Set(world.segments)]);
});

test("the diagnosis is right at the CDN, offline and in line, and sends no report", async () => {
  await listen();
  assert.equal(await verdict(), "good");
  world.change({ participants: { ada: { live: true, muted: true } } });
  await world.pass(8_000);
  assert.equal(await verdict(), "muted");
  world.online = false;
  await world.pass(3_000);
  assert.deepEqual([await verdict(), world.session.phase], ["unreachable", "reconnecting"]);
  world.online = true;
  await world.pass(40_000);
  assert.deepEqual(world.requests, []);
  world.session.setLanguage("es");
  await waits(1_000);
  assert.equal(await verdict(), "full");
});

for (const iPhone of [false, true]) {
  test(`${iPhone ? "an iPhone" : "a browser"} silences a removed speaker's buffered audio`, async () => {
    await listen({ iPhone });
    await world.pass(6_000);
    world.removedAda = true;
    const received = world.segments.length;
    await world.until("the next segment arrives", 2_100, () => world.segments.length > received);
    await world.pass(100);
    assert.equal(world.audible, false);
    await plays(4_000);
  });

  test(`${iPhone ? "Safari never changes" : "a browser changes"} its speed to catch up`, async () => {
    await listen({ iPhone });
    const element = world.elements.find(({ src }) => src === "blob:segments")!;
    element.currentTime -= 3;
    await world.pass(4_000);
    assert.equal(element.playbackRate, iPhone ? 1 : 1.2);
  });
}
