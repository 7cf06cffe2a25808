import assert from "node:assert/strict";
import { beforeEach, describe, mock, test } from "node:test";
import { CatchUp } from "../src/client/room/catch-up.ts";

const settled = () => new Promise((resolve) => setImmediate(resolve));

describe("what was missed", () => {
  let now: number;
  let asked: string[]; // of which node, and from when
  let kept: Blob | null;
  let dead: string;
  let behind: number; // how long ago the end of what is answered was said
  let heard: { pace: number; end: () => void; soon: (() => void) | undefined }[];
  let aside: AbortSignal | undefined; // of the last replay
  let catchUp: CatchUp;

  beforeEach(() => {
    mock.timers.reset();
    mock.timers.enable({ apis: ["setTimeout"] });
    mock.method(performance, "now", () => now);
    now = 100_000;
    asked = [];
    kept = new Blob();
    dead = "";
    behind = 0;
    heard = [];
    aside = undefined;
    const rewind = async (base: string, from: object) => {
      asked.push(`${base} ${Object.entries(from)}`);
      if (base === dead) throw new TypeError("nobody there");
      return kept && { sound: kept, until: `${now - behind}`, said: now - behind };
    };
    const player = {
      base: "b",
      aside: (signal: AbortSignal) => {
        aside = signal;
        const play = (_: Blob, pace: number, soon?: () => void) =>
          new Promise<void>((resolve, reject) => {
            heard.push({ pace, end: resolve, soon });
            signal.addEventListener("abort", () => reject(signal.reason));
          });
        return { element: {} as HTMLAudioElement, play, unmuteRoom: () => undefined };
      },
    };
    catchUp = new CatchUp({ rewind }, player);
  });

  /** ends lets what is played end after so many ms. */
  const ends = async (ms: number) => {
    now += ms;
    heard.at(-1)!.end();
    await settled();
  };

  test("is offered for a while, as one where the holes follow each other", () => {
    catchUp.missed(6_000, "a");
    assert.deepEqual(catchUp.state.value, { seconds: 6, playing: false });
    mock.timers.tick(15_000);
    catchUp.missed(4_000, "b");
    assert.equal(catchUp.state.value.seconds, 10);
    mock.timers.tick(19_999);
    assert.equal(catchUp.state.value.seconds, 10);
    mock.timers.tick(1);
    assert.equal(catchUp.state.value.seconds, 0);
    catchUp.missed(61_000, "a");
    assert.equal(catchUp.state.value.seconds, 0, "its beginning is not kept");
  });

  test("is heard faster than it was said, from the node that was heard then, until there is nothing left", async () => {
    catchUp.missed(6_000, "a");
    now += 3_000;
    const end = catchUp.play();
    await settled();
    assert.deepEqual(asked, ["a seconds,9"]);
    assert.deepEqual(catchUp.state.value, { seconds: 6, playing: true });
    await ends(6_000);
    await ends(4_000);
    assert.deepEqual(asked.slice(1), ["b since,103000", "b since,109000"]);
    assert.equal(aside!.aborted, false);
    await ends(1_400);
    assert.equal(await end, "caught up");
    assert.deepEqual([asked.length, aside!.aborted, catchUp.state.value.seconds], [3, true, 0]);
    assert.ok(heard.every(({ pace }) => pace > 1));
  });

  test("goes back to the room where it gets no less", async () => {
    catchUp.missed(6_000, "a");
    const end = catchUp.play();
    await settled();
    await ends(4_000);
    await ends(3_000);
    await ends(2_800);
    assert.deepEqual([await end, asked.length], ["caught up", 3]);
  });

  test("is asked of the present node where the other is no more, and may be nothing", async () => {
    dead = "a";
    kept = null;
    catchUp.missed(6_000, "a");
    assert.equal(await catchUp.play(), "nothing there");
    assert.deepEqual([asked, aside!.aborted], [["a seconds,6", "b seconds,6"], true]);
    dead = "b";
    catchUp.missed(6_000, "b");
    await assert.rejects(catchUp.play(), TypeError);
    assert.equal(aside!.aborted, true, "the room is heard again whatever happens");
  });

  test("a newcomer hears what was recorded from its beginning, and then what the node keeps anyway", async () => {
    behind = 90_000;
    const end = catchUp.play(true);
    await settled();
    now += 43_000;
    heard[0]!.soon?.();
    heard[0]!.soon?.();
    assert.deepEqual(asked, ["b recorded,true", "b recorded,true,since,10000"], "the next part is there when this one ends");
    behind = 1_000;
    await ends(5_000);
    await ends(48_000);
    await ends(30_000);
    await ends(20_000);
    assert.deepEqual(asked.slice(2), ["b recorded,true,since,53000", "b since,195000", "b since,225000"]);
    assert.ok(heard.every(({ pace }) => pace === 1.25));
    await ends(1_000);
    assert.deepEqual([await end, aside!.aborted], ["caught up", true]);
  });

  test("is left at once", async () => {
    catchUp.missed(6_000, "a");
    const end = catchUp.play();
    await settled();
    catchUp.missed(5_000, "a"); // it is heard in any case
    catchUp.stop();
    assert.deepEqual([aside!.aborted, catchUp.state.value.playing], [true, false]);
    assert.equal(await end, "stopped");
    assert.equal(asked.length, 1);
  });
});
