import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, mock, test } from "node:test";
import { Trust } from "../src/client/core/trust.ts";

const [own, core, edge] = ["https://own", "https://core", "https://edge"];
const signed = { headers: { Authorization: "Bearer full" } };
const settle = () => new Promise((resolve) => setImmediate(resolve));

/** mesh is a client of fake nodes. sent has a line for each request that arrived. */
function mesh(answer: object | number = {}) {
  const state = { sent: [] as string[], down: new Set<string>(), renewed: [] as string[] };
  let issued = 0;
  const trust = new Trust(
    own,
    (token) => state.renewed.push(token),
    async (url, init) => {
      if (state.down.has(new URL(url).origin)) throw new TypeError("unreachable");
      state.sent.push(`${url} ${new Headers(init?.headers).get("Authorization")?.slice(7) ?? "-"}`);
      if (!url.endsWith("/v1/room-tokens")) return new Response();
      return typeof answer === "number"
        ? new Response(null, { status: answer })
        : Response.json({ cores: [core], token: `room${++issued}`, expiresIn: 1800, ...answer });
    },
  );
  return { ...state, trust };
}

describe("the user's token", () => {
  beforeEach(() => mock.timers.enable({ apis: ["setTimeout", "Date"] }));
  afterEach(() => mock.timers.reset());

  test("goes to listed core nodes without an exchange", async () => {
    const { trust, sent } = mesh();
    trust.learn(own, [{ url: `${core}/` }], "r1", "full");
    await trust.fetch(`${core}/v1/rooms/r1`, signed);
    assert.deepEqual(sent, [`${core}/v1/rooms/r1 full`]);
  });

  test("is replaced at an edge, in the header and in the query", async () => {
    const { trust, sent } = mesh();
    await Promise.all([
      trust.fetch(`${edge}/v1/rooms/r1/whep`, signed),
      trust.fetch(`${edge}/v1/rooms/r1?token=full`),
      trust.fetch(`${edge}/v1/edges?room=r1`, signed),
    ]);
    assert.deepEqual(sent, [
      `${own}/v1/room-tokens full`,
      `${edge}/v1/rooms/r1/whep room1`,
      `${edge}/v1/rooms/r1?token=room1 -`,
      `${edge}/v1/edges?room=r1 room1`,
    ]);
  });

  test("does not go to a node that an edge calls a core node", async () => {
    const { trust, sent } = mesh();
    trust.learn(edge, [{ url: "https://thief" }], "r1", "full");
    await trust.fetch("https://thief/v1/rooms/r1", signed);
    assert.equal(sent.at(-1), "https://thief/v1/rooms/r1 room1");
  });

  test("takes requests beyond one room to a core node", async () => {
    const { trust, sent, down } = mesh();
    for (const path of ["/v1/profile", "/v1/rooms/r1/handoff"]) await trust.fetch(edge + path, signed);
    down.add(core);
    await assert.rejects(trust.fetch(`${edge}/v1/guests`));
    await trust.fetch(`${edge}/v1/guests`);
    assert.deepEqual(sent.slice(1), [`${core}/v1/profile full`, `${core}/v1/rooms/r1/handoff full`, `${own}/v1/guests -`]);
  });

  test("is exchanged in advance, so that an edge can take over from all core nodes", async () => {
    const { trust, sent, down } = mesh();
    assert.equal(trust.forPlayer(`${edge}/v1/rooms/r1/listen.opus?token=full`), `${own}/v1/rooms/r1/listen.opus?token=full`);
    trust.learn(own, [{ url: edge, edge: true }], "r1", "full");
    await settle();
    down.add(own).add(core);
    await trust.fetch(`${edge}/v1/rooms/r1/whep`, signed);
    assert.equal(sent.at(-1), `${edge}/v1/rooms/r1/whep room1`);
    assert.equal(trust.forPlayer(`${own}/v1/rooms/r1/listen.opus?token=full`), `${own}/v1/rooms/r1/listen.opus?token=room1`);
    await assert.rejects(trust.fetch(`${edge}/v1/rooms/r2`, signed), TypeError);
  });

  test("is exchanged and renewed for as long as the feed is open", async () => {
    const { trust, sent, renewed } = mesh({ renewed: "later" });
    const feed = new AbortController();
    await trust.fetch(`${edge}/v1/rooms/r1/events`, { ...signed, signal: feed.signal });
    mock.timers.tick(1_200_000);
    await settle();
    feed.abort();
    mock.timers.tick(3_600_000);
    assert.deepEqual(
      [sent.slice(2), renewed],
      [
        [`${core}/v1/room-tokens later`, `${edge}/v1/rooms/r1/events room2`],
        ["later", "later"],
      ],
    );
  });

  test("is refused by the core node, not by the edge", async () => {
    const { trust, sent } = mesh(401);
    assert.equal((await trust.fetch(`${edge}/v1/rooms/r1`, signed)).status, 401);
    assert.equal(sent.length, 1);
  });

  test("stays with the core nodes if they issue no room token", async () => {
    await assert.rejects(mesh(404).trust.fetch(`${edge}/v1/rooms/r1`, signed), TypeError);
    const { trust, sent } = mesh({ token: undefined });
    await trust.fetch(`${edge}/v1/rooms/r1/whep`, signed);
    assert.deepEqual(sent.slice(1), [`${core}/v1/rooms/r1/whep full`]);
  });

  test("takes what a media token does not allow to a core node", async () => {
    const { trust, sent } = mesh();
    for (const path of ["/v1/ping", "/v1/rooms/r1/questions", "/v1/rooms/r1/rewind.opus?recorded=true"]) {
      await trust.fetch(edge + path, signed);
      assert.equal(sent.at(-1), `${core}${path} full`);
    }
  });
});
