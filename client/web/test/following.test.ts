import assert from "node:assert/strict";
import { test } from "node:test";
import { PageApi } from "../src/client/core/page-api.ts";
import { PushApi } from "../src/client/push/api.ts";

const apiOf = (respond: (url: string) => Response) =>
  new PageApi({ base: () => "https://node.invalid", token: () => undefined, fetch: async (url) => respond(String(url)) });

test("a large number of followers takes several requests", async () => {
  const responses = [{ count: 5000, incomplete: true }, { count: 6000 }];
  assert.equal(await new PushApi(apiOf(() => Response.json(responses.shift()))).followers(), 6000);
});
