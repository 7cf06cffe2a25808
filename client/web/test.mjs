// Runs the unit tests: esbuild turns each test/*.test.ts with what it imports into one module, Node's own runner runs them.
import { build } from "esbuild";
import { spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { availableParallelism, tmpdir } from "node:os";
import path from "node:path";

const here = import.meta.dirname;
const tests = (await readdir(path.join(here, "test"))).filter((name) => name.endsWith(".test.ts"));
// The seed of Math.random, from which the client draws its delays. V8 takes 0 to mean no seed.
const seed = Number(process.env.ROTUNDA_SEED ?? randomInt(1, 2 ** 31)) || 1;
const out = await mkdtemp(path.join(tmpdir(), "rotunda-web-"));
try {
  await build({
    entryPoints: tests.map((name) => path.join(here, "test", name)),
    absWorkingDir: here,
    outdir: out,
    outExtension: { ".js": ".mjs" },
    bundle: true,
    platform: "node",
    target: "node26",
    format: "esm",
    sourcemap: "inline",
    jsx: "automatic",
    jsxImportSource: "preact",
    logLevel: "warning",
  });
  const files = tests.map((name) => path.join(out, name.replace(/\.ts$/, ".mjs")));
  const flags = [`--random-seed=${seed}`, "--enable-source-maps", "--test", "--test-reporter=spec", `--test-concurrency=${availableParallelism()}`];
  process.exitCode = spawnSync(process.execPath, [...flags, ...files], { cwd: here, stdio: "inherit" }).status ?? 1;
  if (process.exitCode !== 0) console.error(`To repeat these random delays, run ROTUNDA_SEED=${seed} make test-web`);
} finally {
  await rm(out, { recursive: true, force: true });
}
