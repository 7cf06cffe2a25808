// A caller's connection is ready before it is needed, and speech is sent from the tap on Unmute.
import assert from "node:assert/strict";
import { test } from "node:test";
import { voiceOf } from "../src/client/room/session-state.ts";
import { speak } from "../src/text/text.ts";
import { World } from "./speaker-world.ts";

const heldOffer = "?muted=true&gated=true&hold=true";

async function queued(place: number, refuses?: RegExp): Promise<World> {
  const world = new World();
  world.refuses = refuses;
  world.change({ stage: "queued", place, live: false });
  await speak("en", []);
  await world.pass(1_000);
  return world;
}

test("only the front of the queue holds a connection, which has no microphone and ends with the request", async () => {
  const world = await queued(4);
  assert.deepEqual(world.offers, []);
  world.change({ place: 3 });
  await world.pass(30_000);
  assert.deepEqual([world.offers, world.resources], [[heldOffer], { captures: 0, connections: 2, senders: 0 }]);
  assert.deepEqual([world.session.shown.value.microphone, world.session.shown.value.voice.at], ["off", "off"]);
  world.change({ stage: "off" });
  await world.pass(400);
  assert.equal(world.resources.connections, 1);
  world.change({ stage: "queued" });
  await world.pass(400);
  world.session.leave();
  await world.pass(400);
  assert.deepEqual([world.offers.length, world.resources.connections], [2, 0]);
});

test("an approved caller sends on the held connection without waiting for any response", async () => {
  const world = await queued(1);
  world.change({ stage: "on" });
  await world.pass(400);
  assert.equal(world.resources.captures, 0);
  await world.session.openMicrophone();
  assert.equal(world.open, false);
  void world.session.setMuted(false);
  assert.deepEqual([world.open, voiceOf(world.session), world.resources.senders], [true, "connecting", 1]);
  await world.pass(1_000);
  assert.deepEqual([voiceOf(world.session), world.offers], ["live", [heldOffer]]);
  world.session.close();
});

test("a refused hold is neither repeated nor reported, and the caller connects when they speak", async () => {
  const world = await queued(1, /hold=/);
  world.change({ stage: "on" });
  await world.pass(30_000);
  assert.deepEqual([world.offers, world.errors], [[heldOffer], []]);
  await world.session.openMicrophone();
  void world.session.setMuted(false);
  await world.pass(2_000);
  assert.deepEqual([voiceOf(world.session), world.offers.slice(1)], ["live", ["?muted=true&gated=true"]]);
  world.session.close();
});

test("an unconfirmed unmute ends with a refusal, and does not outlast a host's mute", async () => {
  const world = await queued(1);
  world.change({ stage: "on" });
  await world.pass(400);
  await world.session.openMicrophone();
  world.refuses = /mute$/;
  await world.session.setMuted(false).catch(() => undefined);
  assert.equal(world.open, false);
  world.refuses = undefined;
  void world.session.setMuted(false);
  await world.pass(200);
  assert.equal(world.open, true);
  world.change({ muted: true }); // before the response to the unmute
  world.check = () => assert.equal(world.open, false);
  await world.pass(8_000);
  world.session.close();
});

test("a mute holds in the room although an earlier unmute arrives after it", async () => {
  const world = await queued(1);
  world.change({ stage: "on" });
  await world.pass(400);
  await world.session.openMicrophone();
  world.unmuteDelay = 600;
  const mutedInRoom = () => world.session.shown.value.view?.participants[world.session.me ?? ""]?.muted;
  void world.session.setMuted(false);
  await world.pass(200);
  void world.session.setMuted(true);
  let overtaken = false;
  world.check = () => {
    overtaken ||= mutedInRoom() === false;
    assert.equal(world.open, false);
  };
  await world.pass(4_000);
  assert.deepEqual([overtaken, mutedInRoom()], [true, true]);
  world.session.close();
});
