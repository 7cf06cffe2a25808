import assert from "node:assert/strict";
import { test } from "node:test";
import { sampledRuns } from "../src/client/core/audience.ts";
import { newsOf } from "../src/client/core/news.ts";
import { asView } from "../src/client/core/view.ts";
import { duration } from "../src/text/duration.ts";

test("durations use the largest units", () => {
  assert.deepEqual([30, 60, 90, 600, 3600].map(duration), ["30 seconds", "1 minute", "1 minute 30 seconds", "10 minutes", "1 hour"]);
});

test("the audience chart has no line across missing samples", () => {
  const runs = (seconds: number[]) => sampledRuns(seconds.map((s) => ({ at: new Date(s * 1000).toISOString(), listeners: 1 }))).map((run) => run.length);
  assert.deepEqual(runs([]), []);
  assert.deepEqual(runs([30, 60, 90, 600, 1200, 1230]), [3, 1, 2]);
  assert.deepEqual(runs(Array.from({ length: 61 }, (_, i) => i * 240)), [61], "merged samples cover the time between them");
});

test("a turn and an automatic mute are announced accurately", () => {
  const room = (more: object) => asView({ id: "r", state: "live", ...more });
  const bob = (muted: boolean) => ({ participants: { bob: { name: "Bob", role: "speaker", muted } } });
  assert.deepEqual(newsOf(room(bob(false)), room(bob(true)), { seq: 2, type: "muted", user: "bob" }, "bob"), [{ is: "you-auto-muted" }]);
  const turn = room({ ...bob(true), rotation: { user: "bob", turnSeconds: 60 } });
  assert.deepEqual(newsOf(room({}), turn, null, "bob"), [{ is: "your-turn", seconds: 60 }]);
});
