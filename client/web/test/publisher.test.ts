import assert from "node:assert/strict";
import test from "node:test";
import { Problem } from "../src/client/core/problem.ts";
import { Store } from "../src/client/core/store.ts";
import type { Player } from "../src/client/media/player.ts";
import { Publisher } from "../src/client/room/publisher.ts";
import type { SessionContext, SessionOptions } from "../src/client/room/session-state.ts";
import { initialState } from "../src/client/room/session-state.ts";
import { usual } from "../src/client/room/settings.ts";

/** refused returns the publisher of a speaker whose node has these participants and refuses to mute and unmute. */
function refused(participants: object): Publisher {
  const refuse = () => Promise.reject(new Problem(409, "", "conflict"));
  const api = { mute: refuse, unmute: refuse, send: async () => ({ participants }) };
  const session = { me: "cyd", role: "speaker", shown: new Store(initialState(usual)), api };
  return new Publisher(session as unknown as SessionContext, {} as SessionOptions, {} as Player);
}

test("a mute or unmute that arrives after the user has left the stage is not an error", async () => {
  await refused({}).setMuted(false);
  await refused({}).setMuted(true);
});

test("a refused unmute is an error while the user is on stage", async () => {
  await assert.rejects(refused({ cyd: {} }).setMuted(false), Problem);
});
