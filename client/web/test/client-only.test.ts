import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";

const sources = (folder: string) => readdirSync(folder, { recursive: true, encoding: "utf8" }).filter((file) => /\.tsx?$/.test(file));

// Our page reaches nodes only through src/client, so third-party pages can do everything that it does.
test("only src/client makes network requests", () => {
  const src = path.join(process.cwd(), "src");
  const speaks = /\b(fetch|sendBeacon)\(|\b(EventSource|WebSocket|XMLHttpRequest|RTCPeerConnection)\b/;
  const which = sources(src).filter((file) => speaks.test(readFileSync(path.join(src, file), "utf8")));
  assert.ok(which.some((file) => file.startsWith("client/")));
  const others = which.filter((file) => !file.startsWith("client/"));
  assert.deepEqual(others.sort(), ["start.ts", "worker/offline.ts", "worker/sw.ts"]); // they request only the page itself
});

test("our page uses the same room class as connect()", () => {
  const src = path.join(process.cwd(), "src");
  const files = sources(src).filter((file) => /\b(new|extends) (Session|OpenRoom|PublicRoom)\b/.test(readFileSync(path.join(src, file), "utf8")));
  assert.deepEqual(files.sort(), ["app.ts", "client/client.ts", "client/room/open-room.ts", "client/room/public-room.ts"]);
});

test("src/client imports nothing from our page", () => {
  const src = path.join(process.cwd(), "src/client");
  for (const file of sources(src)) {
    for (const [, from = ""] of readFileSync(path.join(src, file), "utf8").matchAll(/ from "(.+?)"/g)) {
      assert.ok(!path.relative(src, path.resolve(src, path.dirname(file), from)).startsWith(".."), `${file} imports ${from}`);
    }
  }
});
