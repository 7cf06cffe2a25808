import assert from "node:assert/strict";
import { test } from "node:test";
import type { Recorded } from "../src/client/core/recorded.ts";
import {
  carriedOver,
  chaptersEdit,
  current,
  editable,
  hasChapters,
  moved,
  next,
  placed,
  previousChapter,
  speakerChanges,
  speakersOf,
  speakingAt,
  trimTo,
} from "../src/client/core/timeline.ts";

const at = (seconds: number) => new Date(Date.UTC(2026, 2, 4, 5) + seconds * 1000).toISOString();

// 100 s of silence were removed at 0:30.
const whole: Recorded = {
  began: at(0),
  duration: 60,
  access: "link",
  cut: false,
  chapters: [
    { from: 0, at: at(0), title: "Tides" },
    { from: 20, at: at(20), title: "Moon" },
    { from: 50, at: at(150), title: "Questions" },
  ],
  pauses: [{ from: 4, until: 6.5 }],
  skips: [{ at: 30, length: 100 }],
  turns: [
    { user: "ada", name: "Ada", from: 0, until: 10 },
    { user: "bob", from: 9, until: 20 },
    { user: "ada", name: "Ada", from: 25, until: 60 },
  ],
};
// The same recording, trimmed to 0:25 to 0:45.
const trimmed: Recorded = {
  ...whole,
  began: at(25),
  duration: 20,
  cut: true,
  skips: [{ at: 5, length: 100 }],
  pauses: [],
  turns: [{ user: "ada", name: "Ada", from: 0, until: 20 }],
};

test("the faces are those of the file's turns", () => {
  assert.deepEqual(speakersOf(whole), [
    { user: "ada", name: "Ada" },
    { user: "bob", name: "" },
  ]);
  assert.deepEqual(speakersOf(trimmed), [{ user: "ada", name: "Ada" }]);
  assert.deepEqual(
    [1, 5, 9.5, 22, 24.99].map((position) => speakingAt(whole, position).join()),
    ["ada", "", "ada,bob", "", "ada"],
  );
});

test("chapter buttons move to the neighbouring chapter or restart the current one", () => {
  assert.equal(current(whole.chapters, 19.99)?.title, "Moon");
  assert.equal(next(whole.chapters, 19.99)?.title, "Questions");
  assert.equal(next(whole.chapters, 55), undefined);
  assert.deepEqual(
    [1, 21, 30].map((position) => previousChapter(whole, position)),
    [0, 0, 20],
  );
});

test("pins follow removed silence and trimming", () => {
  const pins = [{ at: at(140) }, { at: at(-60) }, { at: at(80) }, { at: at(900) }];
  assert.deepEqual(
    placed(whole, pins).map(({ from }) => from),
    [0, 30, 40, 60],
  );
  assert.deepEqual(
    placed(trimmed, pins).map(({ from }) => from),
    [0, 5, 15],
  );
});

test("the playback position survives a trim and its undoing", () => {
  assert.deepEqual(
    [10, 28, 40, 55].map((position) => carriedOver(whole, trimmed, position)),
    [0, 3, 15, 20],
  );
  assert.equal(carriedOver(trimmed, whole, 15), 40);
});

test("a recording without skips has linear positions", () => {
  const { skips: _, ...old } = whole;
  assert.deepEqual(
    placed(old, [{ at: at(40) }]).map(({ from }) => from),
    [40],
  );
  assert.deepEqual(trimTo(old, { from: 0, until: 45 }), { ends: at(45) });
});

test("trim handles stay in order and within the recording", () => {
  const range = { from: 10, until: 40 };
  assert.deepEqual(
    [-5, 20, 99].map((to) => moved(range, "from", to, 60).from),
    [0, 20, 39],
  );
  assert.deepEqual(
    [-5, 20, 99].map((to) => moved(range, "until", to, 60).until),
    [11, 20, 60],
  );
  assert.deepEqual(trimTo(whole, { from: 25, until: 45 }), { begins: at(25), ends: at(145) });
  assert.deepEqual(trimTo(whole, { from: 0, until: 60 }), {});
});

test("editing the chapters of a trimmed recording keeps those outside the trim", () => {
  assert.deepEqual(editable(trimmed, whole.chapters), [{ from: 0, at: at(20), title: "Moon" }]);
  assert.deepEqual(
    chaptersEdit(trimmed, [...whole.chapters, { at: at(160), title: " " }], "Tides").chapters?.map(({ title }) => title),
    ["Tides", "Moon", "Questions"],
  );
});

test("deleting every chapter does not restore the default chapters", () => {
  assert.deepEqual(chaptersEdit(whole, [], "Tides"), { chapters: [{ at: at(0), title: "Tides" }] });
  assert.equal(hasChapters({ ...whole, chapters: whole.chapters.slice(0, 1) }, "Tides"), false);
  assert.equal(hasChapters(whole, "Tides"), true);
});

test("a speaker's consecutive turns are one change of speaker", () => {
  const turns = ["ada", "ada", "bob", "ada", "ada"].map((user, from) => ({ user, from, until: from + 0.5 }));
  assert.deepEqual(
    speakerChanges({ ...whole, turns }).map(({ from }) => from),
    [0, 2, 3],
  );
});
