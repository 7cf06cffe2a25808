import assert from "node:assert/strict";
import { test } from "node:test";
import { findName } from "../src/client/core/names.ts";
import type { View } from "../src/client/core/view.ts";
import { asView, talkShares } from "../src/client/core/view.ts";
import { workingKey } from "../src/client/core/working-key.ts";

test("a user's name comes from the most current source, and is never a guest's ID", () => {
  const view: View = asView({
    id: "r",
    participants: { g_ada: { name: "Ada" }, g_deleted: { name: "" } },
    bots: { parrot: {} },
    talk: { g_dan: { name: "Dan", spokeSeconds: 2 }, g_gone: { spokeSeconds: 1 } },
  });
  const met = new Map(["g_ada", "g_deleted", "g_bob", "g_cyd", "g_eve"].map((user) => [user, "Earlier"]));
  const sources = { view, roster: [{ user: "g_bob", name: "Bob" }], profiles: new Map([["g_cyd", { name: "Cyd" }]]), met };
  const want = { g_ada: "Ada", g_deleted: "", g_bob: "Bob", g_cyd: "Cyd", g_dan: "Dan", g_eve: "Earlier", g_gone: undefined, parrot: "parrot" };
  for (const [user, name] of Object.entries(want)) assert.equal(findName(user, sources), name, user);
  assert.deepEqual(
    talkShares(view).map(({ name }) => name),
    ["Dan", ""],
  );
});

test("a revoked key is not passed on", async () => {
  const fetch = async (url: string) => Response.json({ id: "pv-r" }, { status: url.includes("current") ? 200 : url.includes("outage") ? 500 : 404 });
  assert.equal(await workingKey("https://a", "pv-r", ["revoked", "", "current"], fetch), "current");
  assert.equal(await workingKey("https://a", "pv-r", ["revoked"], fetch), "");
  await assert.rejects(workingKey("https://a", "pv-r", ["outage"], fetch));
});
