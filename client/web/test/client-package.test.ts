import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";

const web = process.cwd();
const app = mkdtempSync(path.join(tmpdir(), "rotunda-client-"));
after(() => rmSync(app, { recursive: true }));
cpSync(path.join(web, "dist/client"), app, { recursive: true });
// Importing the hooks calls nothing in React, so a module with the same export names can replace it.
const hooks = readFileSync(path.join(app, "v1-react.js"), "utf8");
const imported = /import\{([^}]*)\}from"react"/.exec(hooks)?.[1] ?? "";
mkdirSync(path.join(app, "node_modules/react"), { recursive: true });
writeFileSync(
  path.join(app, "node_modules/react/index.js"),
  imported
    .split(",")
    .map((name) => `exports.${name.split(" ")[0]} = null;\n`)
    .join(""),
);
writeFileSync(path.join(app, "package.json"), '{"type": "module"}');

for (const entry of ["v1", "v1-react"]) {
  test(`${entry}.js loads without a browser and exports exactly the values that its types declare`, async () => {
    const names = Object.keys((await import(pathToFileURL(path.join(app, `${entry}.js`)).href)) as object);
    assert.notEqual(names.length, 0);
    // The compiler reports both missing and excess properties.
    writeFileSync(
      path.join(app, "check.ts"),
      `import * as entry from "./${entry}.js";\nexport const names: Record<keyof typeof entry, 0> = { ${names.map((name) => `${name}: 0`).join()} };\n`,
    );
    const flags = "--noEmit --strict --target es2022 --module nodenext --lib es2023,dom check.ts";
    const { status, stdout } = spawnSync(path.join(web, "node_modules/.bin/tsc"), flags.split(" "), { cwd: app, encoding: "utf8" });
    assert.equal(status, 0, stdout);
  });
}

test("the hooks import the client and React instead of containing them", () => {
  assert.deepEqual([...hooks.matchAll(/from"(.+?)"/g)].map(([, from]) => from).sort(), ["./v1.js", "react"]);
  assert.doesNotMatch(hooks, /RTCPeerConnection/);
  assert.match(hooks, /^"use client"/);
});
