import assert from "node:assert/strict";
import { test } from "node:test";
import type { Call, RoomRoutes } from "../src/client/core/calls.ts";
import { query, segment } from "../src/client/core/calls.ts";

const pathOf = (...[, path]: Call<RoomRoutes>): string => path;

test("a query omits empty values, repeats arrays and encodes the rest", () => {
  assert.equal(query({ a: "", b: 0, c: false, d: undefined }), "");
  assert.equal(query({ user: ["a&b", "c"], brief: true, limit: 5 }), "?user=a%26b&user=c&brief=true&limit=5");
});

// The type checker fails if one of the marked lines compiles.
test("only the routes and parameters of the OpenAPI document compile", () => {
  const user = "a/b";
  assert.equal(pathOf("POST", `/requests/${segment(user)}/approve`), "/requests/a%2Fb/approve");
  assert.equal(pathOf("GET", `/log${query({ limit: 5 })}`), "/log?limit=5");
  // @ts-expect-error: an unknown path
  pathOf("POST", `/requests/${segment(user)}/accept`);
  // @ts-expect-error: another method
  pathOf("PUT", "/end");
  // @ts-expect-error: a value that is not encoded
  pathOf("POST", `/requests/${user as string}/approve`);
  // @ts-expect-error: an unknown parameter
  pathOf("GET", `/log${query({ limit: 5, token: "t" })}`);
  // @ts-expect-error: a route without parameters
  pathOf("GET", `${query({ token: "t" })}`);
});
