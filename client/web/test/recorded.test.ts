import assert from "node:assert/strict";
import { test } from "node:test";
import { placeOf } from "../src/client/core/place.ts";
import { afterPause, lacksPassage, momentOf, passageOf, placeOfMoment, placeOfPassage, type Recorded, timeOf } from "../src/client/core/recorded.ts";
import { cutOut, outermost } from "../src/client/core/timeline.ts";

const recorded: Recorded = {
  began: "2026-03-04T05:06:07.500Z",
  duration: 60,
  access: "link",
  cut: false,
  chapters: [
    { from: 0, at: "2026-03-04T05:06:07.500Z", title: "Tides" },
    { from: 20, at: "2026-03-04T05:06:27.500Z", title: "Questions" },
  ],
  pauses: [{ from: 10, until: 14 }],
  turns: [
    { user: "ada", name: "Ada", from: 0, until: 10 },
    { user: "bob", from: 14, until: 20 },
  ],
};

test("pauses are skipped except for a margin at each end", () => {
  assert.equal(afterPause(recorded.pauses, 9), null);
  assert.equal(afterPause(recorded.pauses, 10.2), null);
  assert.equal(afterPause(recorded.pauses, 10.5), 13.6);
  assert.equal(afterPause(recorded.pauses, 13.7), null);
  assert.equal(afterPause([], 5), null);
});

test("a link to a moment still works after the start is trimmed", () => {
  assert.equal(timeOf(recorded, 30), "2026-03-04T05:06:37.500Z");
  const link = momentOf(recorded, 30);
  assert.equal(placeOfMoment(recorded, link), 29.5);
  assert.equal(placeOfMoment({ ...recorded, began: "2026-03-04T05:06:17.500Z" }, link), 19.5);
  for (const search of ["", "?t=", "?t=soon", "?t=5", "?t=99999999999"]) assert.equal(placeOfMoment(recorded, search), 0, search);
});

test("times and links account for removed silence", () => {
  const shortened = {
    ...recorded,
    skips: [
      { at: 10, length: 180 },
      { at: 40, length: 60 },
    ],
  };
  assert.equal(timeOf(shortened, 5), "2026-03-04T05:06:12.500Z");
  assert.equal(timeOf(shortened, 30), "2026-03-04T05:09:37.500Z");
  for (const place of [5.5, 30.5, 50.5]) assert.equal(placeOfMoment(shortened, momentOf(shortened, place)), place);
  assert.equal(placeOfMoment(shortened, momentOf(recorded, 100)), 10, "a moment within the silence leads to the cut");
});

test("a withdrawal link does not sign anyone in", () => {
  const jwt = (claims: object) => `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.c2ln`;
  const read = (token: string) => placeOf(`https://a.example/r/tides#token=${token}`);
  const old = { sub: "g_bob", room: "tides", role: "listener", name: "Бob?>" };
  for (const token of ["withdraw.g_bob.KEY", jwt(old)]) assert.deepEqual([read(token).token, read(token).withdrawal], [null, token]);
  for (const token of [jwt({ ...old, iat: 1 }), jwt({ ...old, sub: "u17" }), "nonsense"])
    assert.deepEqual([read(token).token, read(token).withdrawal], [token, undefined]);
});

test("a link to a passage covers it, and only a passage inside the recording is played", () => {
  const query = passageOf(recorded, { from: 4, until: 7 });
  assert.deepEqual(placeOfPassage(recorded, query), { from: 3.5, until: 7.5 });
  assert.deepEqual(placeOfPassage(recorded, `${query}.`), { from: 3.5, until: 7.5 });
  assert.deepEqual(placeOfPassage({ ...recorded, duration: 5 }, query), { from: 3.5, until: 5 });
  for (const search of [momentOf(recorded, 4), "?t=9&end=3", "?t=x&end=y", passageOf(recorded, { from: 70, until: 80 })])
    assert.equal(placeOfPassage(recorded, search), null, search);
});

test("a link keeps its key after a mail filter or a sentence has changed it", () => {
  for (const tail of [
    "#key=abc-DEF_1",
    "%23key=abc-DEF_1",
    "%2523key%253Dabc-DEF_1",
    "#KEY%3dabc-DEF_1",
    "#key=abc-DEF_1.",
    "#key=abc-DEF_1).",
    "#key=abc-DEF_1%E3%80%82",
  ]) {
    const { room, invitation } = placeOf(`https://audio.example.org/r/k3v9q7m2x4ab${tail}`);
    assert.deepEqual([room, invitation], ["k3v9q7m2x4ab", "abc-DEF_1"], tail);
  }
});

test("links from before a cut lead to the same audio", () => {
  const cut = { ...recorded, duration: 50, skips: [{ at: 20, length: 10 }] };
  assert.equal(placeOfMoment(cut, momentOf(recorded, 40.5)), 30.5);
  assert.equal(placeOfMoment(cut, momentOf(recorded, 25)), 20);
  const around = passageOf(recorded, { from: 15.5, until: 35.5 });
  assert.deepEqual(placeOfPassage(cut, around), { from: 15.5, until: 25.5 });
  assert.ok(lacksPassage(cut, passageOf(recorded, { from: 22, until: 28 })));
  for (const search of [around, "", momentOf(recorded, 25), "?end=5"]) assert.ok(!lacksPassage(cut, search), search);
});

test("a cut around an earlier one includes it", () => {
  const first = cutOut(recorded, { from: 20, until: 30 }).addCuts ?? [];
  const second = cutOut({ ...recorded, skips: [{ at: 20, length: 10 }] }, { from: 19, until: 21 }).addCuts ?? [];
  assert.deepEqual(outermost([...second, ...first]), [{ from: "2026-03-04T05:06:26.500Z", until: "2026-03-04T05:06:38.500Z" }]);
});
