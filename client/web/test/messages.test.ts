import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

/** Runs the build's message splitting on one source and a small catalogue. */
function splitFor(source: string): unknown {
  const catalogue = { name: "N", room: { join: "J", wait: { one: "1", other: "n" }, end: "E" }, news: { up: "U" }, menu: { lock: "L" } };
  const script = `import { references, split } from "./messages.mjs";
    console.log(JSON.stringify(split(${JSON.stringify(catalogue)}, references([${JSON.stringify(source)}]))));`;
  return JSON.parse(execFileSync(process.execPath, ["--input-type=module", "-e", script], { encoding: "utf8", stdio: "pipe" }));
}

test("the first load has the messages that its sources refer to", () => {
  assert.deepEqual(splitFor("text.room.join + text.room.wait({ n }) + text.news[kind]"), {
    first: { name: "N", room: { join: "J", wait: { one: "1", other: "n" } }, news: { up: "U" } },
    rest: { room: { end: "E" }, menu: { lock: "L" } },
  });
});

test("a reference that the build cannot follow is an error", () => {
  assert.throws(() => splitFor("text[section].join"), /so that the build can find them/);
});
