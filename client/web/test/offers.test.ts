import assert from "node:assert/strict";
import { before, test } from "node:test";
import { newsOf } from "../src/client/core/news.ts";
import { PageApi } from "../src/client/core/page-api.ts";
import { Problem } from "../src/client/core/problem.ts";
import { asView } from "../src/client/core/view.ts";
import { invitationTo, loadInvitation, tryInvitation } from "../src/client/room/invitations.ts";
import { explain as explainInConsole } from "../src/console/session.ts";
import { explain } from "../src/text/explain.ts";
import en from "../src/text/messages/en.ts";
import { tell } from "../src/text/tell.ts";
import { speak } from "../src/text/text.ts";
import { whyNoPlace, whyNotAsk, whyNotUnmute } from "../src/ui/room/offers.ts";

before(() => {
  Object.assign(globalThis, { document: { documentElement: {}, querySelector: () => null } });
  return speak("en", []);
});

const person = (name: string, role: string, muted = true) => ({ name, role, muted, live: true });
const stage = { ada: person("Ada", "host"), bob: person("Bob", "speaker", false), cyd: person("Cyd", "speaker") };
const room = (more: object) => asView({ id: "r", state: "live", host: "ada", participants: stage, policy: { floorLock: true }, ...more });

test("unmuting is offered only to a user who can take the floor", () => {
  assert.equal(whyNotUnmute(room({ floor: "bob" }), "cyd"), "Bob has the floor.");
  assert.equal(whyNotUnmute(room({ floor: "bob" }), "ada"), "");
  assert.equal(whyNotUnmute(room({ floor: "bob", rotation: { user: "cyd" } }), "cyd"), "");
  assert.equal(whyNotUnmute(room({ floor: "bob", participants: { ...stage, bob: { ...stage.bob, live: false } } }), "cyd"), "");
  assert.equal(whyNotUnmute(room({ floor: "" }), "cyd"), "");
});

test("a user who loses the floor reads who has it", () => {
  const hosting = room({ participants: { ...stage, ada: person("Ada", "host", false) } });
  assert.deepEqual(newsOf(hosting, room({}), { seq: 2, type: "muted", user: "ada", by: "bob" }, "ada").map(tell), ["Bob has the floor, so you are muted."]);
});

test("a silenced listener is not offered a turn, and a full stage has no place", () => {
  assert.equal(whyNotAsk(room({ silenced: ["dan"], rotation: { user: "" } }), "dan"), en.moderation.youSilenced);
  assert.equal(whyNotAsk(room({ silenced: ["dan"], rotation: { user: "" } }), "eve"), "");
  assert.equal(whyNoPlace(room({ policy: { speakersMax: 3 } })), en.refused.stageFull);
  assert.equal(whyNoPlace(room({ policy: { speakersMax: 4 } })), "");
});

test("a link's key replaces the stored one only once it has worked", async () => {
  const works = () => Promise.resolve();
  await tryInvitation("pv-r", "first", works);
  assert.equal(await tryInvitation("pv-r", "fir", () => Promise.reject(new Problem(404, "", "unknown-room"))), true);
  assert.deepEqual([loadInvitation("pv-r"), invitationTo("pv-r", "fir")], ["first", "first"]);
  assert.equal(await tryInvitation("pv-r", "second", () => Promise.reject(new TypeError("offline"))), false);
  assert.deepEqual([loadInvitation("pv-r"), invitationTo("pv-r", "second")], ["first", "second"]);
  await tryInvitation("pv-r", "second", works);
  assert.equal(loadInvitation("pv-r"), "second");
});

test("a refusal names its cause", async () => {
  assert.equal(explain(Object.assign(new Problem(409, "", "conflict"), { code: "floor-taken" })), en.refused.floorTaken);
  assert.equal(explain(new Problem(502, "Bad Gateway")), en.refused.temporary);
  await assert.rejects(new PageApi({ base: () => "", token: () => "" }).editProfile({ name: "  " }), { code: "blank", field: "name" });
  assert.equal(explainInConsole(new Problem(422, "you cannot ban yourself: invalid")), "You cannot ban yourself.");
  assert.equal(explainInConsole(new Problem(422, "query.q: expected length <= 200")), "The text is too long. Use at most 200 characters.");
});
