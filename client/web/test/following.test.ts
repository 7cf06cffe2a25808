import assert from "node:assert/strict";
import { test } from "node:test";
import { PageApi } from "../src/client/core/page-api.ts";
import { PushApi } from "../src/client/push/api.ts";
import { Lobby } from "../src/client/room/lobby.ts";

const apiOf = (respond: (url: string) => Response) =>
  new PageApi({ base: () => "https://node.invalid", token: () => undefined, fetch: async (url) => respond(String(url)) });

test("the list of followed users works at a node that does not know onStage", async () => {
  const asked: boolean[] = [];
  const api = apiOf((url) => {
    asked.push(url.includes("onStage=true"));
    return asked.at(-1) ? Response.json({ type: "urn:rotunda:problem:invalid" }, { status: 422 }) : Response.json({ rooms: [], total: 0 });
  });
  const list = new Lobby(api).following(["ada"]);
  await list.refresh();
  assert.deepEqual([asked, list.state.value.rooms], [[true, false], []]);
});

test("a large number of followers takes several requests", async () => {
  const responses = [{ count: 5000, incomplete: true }, { count: 6000 }];
  assert.equal(await new PushApi(apiOf(() => Response.json(responses.shift()))).followers(), 6000);
});
