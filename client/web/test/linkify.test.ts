import assert from "node:assert/strict";
import { test } from "node:test";
import { linkify } from "../src/text/linkify.ts";

const links = (source: string) => linkify(source).flatMap((part) => part.href ?? []);

test("a bio's addresses become links", () => {
  for (const [source, ...want] of [
    ["Notes: https://ada.example/show?a=1&b=2.", "https://ada.example/show?a=1&b=2"],
    ["(see http://a.example/Tide_(sea)), or www.ada.example!", "http://a.example/Tide_(sea)", "https://www.ada.example/"],
    ["Example.org, ada.example/@ada (example.co.uk)", "https://example.org/", "https://ada.example/@ada", "https://example.co.uk/"],
    ["Web:HTTPS://ada.example", "https://ada.example/"],
    ["موقعي https://ada.example/م، أهلًا", "https://ada.example/%D9%85"],
    ["https://ada.example/\u202egpj.exe", "https://ada.example/"],
    ["Ph.D. in Node.js/React, 4.5/5, ada@example.org, @ada@example.social, bücher.com"],
    ["javascript:alert(1) data:text/html,x https:// https://bank.example@other.example"],
  ]) {
    assert.deepEqual(links(source!), want, source);
  }
});

test("any combination keeps its text and links only to the web", () => {
  const pieces = ["https://", "javascript:", "www.", "a.org", "/", "(", ")", ".", "@", " ", "م", "\ud83d"];
  let sources = [""];
  for (let i = 0; i < 4; i++) sources = sources.flatMap((source) => pieces.map((piece) => source + piece));
  for (const source of sources) {
    const parts = linkify(source);
    assert.equal(parts.map((part) => part.text).join(""), source);
    for (const { href } of parts) if (href) assert.match(href, /^https:\/\/[^/@]+\//);
  }
});
