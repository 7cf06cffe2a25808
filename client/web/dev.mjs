// Usage: node dev.mjs DIR COMMAND [ARG...]
//
// Builds the web client into DIR, runs COMMAND, and rebuilds whenever a source file changes. It exits when COMMAND does.
import { spawn, spawnSync } from "node:child_process";
import { renameSync, rmSync, watch } from "node:fs";
import path from "node:path";

const here = import.meta.dirname;
const [dir, command, ...args] = process.argv.slice(2);
/** Editors write a file in several steps, so a build waits until the changes stop. */
const debounceMs = 100;

/** build replaces DIR only if the new build succeeds, and reports whether it did. */
function build() {
  const next = `${dir}.next`;
  rmSync(next, { recursive: true, force: true });
  if (spawnSync(process.execPath, [path.join(here, "build.mjs"), next], { stdio: "inherit" }).status !== 0) return false;
  rmSync(dir, { recursive: true, force: true });
  renameSync(next, dir);
  return true;
}

if (!build()) process.exit(1);

let timer;
for (const folder of ["src", "public"]) {
  watch(path.join(here, folder), { recursive: true }, () => {
    clearTimeout(timer);
    timer = setTimeout(() => console.log(build() ? "Rebuilt. Reload the page." : "The build failed. Still serving the previous one."), debounceMs);
  });
}

const child = spawn(command, args, { stdio: "inherit" });
child.on("exit", (code) => process.exit(code ?? 1));
process.on("SIGINT", () => undefined); // the terminal sends Ctrl-C to the child too; wait for it to shut down
process.on("SIGTERM", () => child.kill());
