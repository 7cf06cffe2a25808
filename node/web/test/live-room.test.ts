import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { sampledRuns } from "../src/client/core/audience.ts";
import { newsOf } from "../src/client/core/news.ts";
import { asView } from "../src/client/core/view.ts";
import { CatchUp } from "../src/client/room/catch-up.ts";
import { duration } from "../src/text/duration.ts";

const settled = () => new Promise((resolve) => setImmediate(resolve));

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

test("catching up reports its position, and a pause does not skip audio", async () => {
  let now = 100_000;
  mock.method(performance, "now", () => now);
  const element = { duration: 20, currentTime: 0, paused: false, ended: false, onpause: () => undefined };
  Object.assign(element, {
    pause: () => ((element.paused = true), element.onpause()),
    play: async () => void (element.paused = false),
  });
  const ends: Array<() => void> = [];
  const catchUp = new CatchUp(
    { rewind: async () => ({ sound: new Blob(), until: String(now), said: now }) },
    {
      base: "a",
      aside: () => ({
        element: element as unknown as HTMLAudioElement,
        play: () => new Promise((resolve) => ends.push(resolve)),
        unmuteRoom: () => undefined,
      }),
    },
  );
  const finishPart = async (ms: number) => {
    now += ms;
    ends.at(-1)!();
    await settled();
  };
  void catchUp.play(true);
  assert.equal(catchUp.position, null);
  await settled();
  assert.deepEqual(catchUp.position, { played: 0, behind: 20_000 });
  now += 8_000;
  element.currentTime = 10;
  assert.deepEqual(catchUp.position, { played: 10_000, behind: 18_000 });
  await finishPart(8_000);

  catchUp.setPaused(true);
  assert.equal(catchUp.paused, true);
  now += 10_000;
  catchUp.setPaused(false);
  await finishPart(12_000); // longer than the previous part took, which would otherwise end catching up
  assert.deepEqual([ends.length, catchUp.state.value.playing], [3, true]);
  catchUp.stop();
});
