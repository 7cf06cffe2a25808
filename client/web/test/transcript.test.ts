import assert from "node:assert/strict";
import { test } from "node:test";
import { fold } from "../src/client/core/search.ts";
import { searchKey, splitMatches } from "../src/client/core/transcript.ts";

test("search ignores case and accents", () => {
  for (const [text, query] of [
    ["Café", "CAFE"],
    ["Straße", "strasse"],
    ["İzmir", "izmir"],
    ["ΟΔΌΣ", "οδος"],
    ["أَهْلًا", "اهلا"],
    ["l’eau", "l'eau"],
  ] as const) {
    assert.equal(fold(text), fold(query));
  }
  assert.notEqual(fold("कुल"), fold("कल"));
});

test("matches are found in the original text", () => {
  assert.deepEqual(splitMatches("😀 Cafe\u0301 or CAFÉ?", "cafe"), ["😀 ", "Cafe\u0301", " or ", "CAFÉ", "?"]);
  assert.deepEqual(splitMatches("a.b", ""), ["a.b"]);
  assert.deepEqual(splitMatches("a.b", ".*"), ["a.b"]);
  assert.equal(splitMatches("Maße", "s").join(""), "Maße");
});

test("a search ignores the spaces between Chinese and Japanese words", () => {
  assert.ok(searchKey("今天 天气 很 好").includes(searchKey("天气很好")));
  assert.ok(searchKey("東京タワーに行く").includes(searchKey("東京 タワー")));
  assert.ok(!searchKey("an ice").includes(searchKey("nice")));
  assert.deepEqual(splitMatches("用 AI 技术 了", searchKey("ai技术了")), ["用 ", "AI 技术 了", ""]);
});
