import assert from "node:assert/strict";
import { test } from "node:test";
import { titleScopes } from "../src/client/core/title-scope.ts";
import type { View } from "../src/client/core/view.ts";

test("a new title has the narrowest scope by default, and only the owner can rename a series", () => {
  const is = (me: string) => (owner: string) => owner === me;
  const show = { state: "live", recording: { on: true }, repeat: { host: "ada" } } as View;
  assert.deepEqual(titleScopes(show, is("ada")), ["chapter", "room", "series"]);
  assert.deepEqual(titleScopes(show, is("bob")), ["chapter", "room"]);
  assert.deepEqual(titleScopes({ ...show, state: "scheduled" }, is("ada")), ["room", "series"]);
  assert.deepEqual(titleScopes({ state: "live" } as View, is("ada")), []);
});
