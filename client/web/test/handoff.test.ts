import assert from "node:assert/strict";
import { test } from "node:test";
import { canFollow, pendingRequest } from "../src/client/core/handoff.ts";
import { newsOf } from "../src/client/core/news.ts";
import type { HandoffRequest } from "../src/client/core/view.ts";
import { asView } from "../src/client/core/view.ts";

const room = (more: object = {}) => asView({ id: "room", seq: 1, state: "live", title: "Tides", host: "ada", ...more });

test("a handoff is offered only if the user can enter the target", () => {
  const removed = { bob: { at: "", ban: true }, cyd: { at: "", ban: false } };
  assert.equal(canFollow(room({ removed }), "cyd"), true);
  assert.equal(canFollow(room({ removed }), "bob"), false);
  for (const more of [{ state: "ended" }, { locked: true }, { visibility: "unlisted" }]) assert.equal(canFollow(room(more), "cyd"), false);
});

test("the end of a room names the next room to everyone but its host", () => {
  const ended = room({ state: "ended", handoff: { room: "next" } });
  assert.deepEqual(newsOf(room(), ended, null, "bob"), [{ is: "ended", next: "next" }]);
  assert.deepEqual(newsOf(room(), ended, null, "ada"), [{ is: "ended" }]);
});

test("the host is shown the oldest request that can still be answered", () => {
  const request = (user: string, status: HandoffRequest["status"], until: number) => ({
    user,
    name: user,
    listeners: 1,
    status,
    until: new Date(until).toISOString(),
  });
  const view = room({ handoffRequests: { a: request("a", "pending", 3_000), b: request("b", "declined", 1_500), c: request("c", "pending", 2_000) } });
  assert.deepEqual(
    [1_000, 2_000, 3_000].map((now) => pendingRequest(view, now)?.user),
    ["c", "a", undefined],
  );
});
