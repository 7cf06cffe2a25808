// Usage: node build.mjs [DIR]
//
// Builds the web client into DIR, by default dist/, which the Go package embeds. The output has scripts and a style
// sheet named by content hash, the page that loads them, and the files in public/. The build is reproducible.
import { build } from "esbuild";
import { createHash } from "node:crypto";
import { cp, readFile, rm, writeFile } from "node:fs/promises";
import { gzipSync } from "node:zlib";
import path from "node:path";
import { minify } from "terser";
import { wholeFirstLoad } from "./first-load.mjs";
import { readCatalogue, references, splitLanguages, staticImports } from "./messages.mjs";
import { target } from "./oldest.mjs";
import { checkRefusals } from "./refusals.mjs";
import { onDemandStyles } from "./styles.mjs";
import { clientTypes } from "./types.mjs";

const here = import.meta.dirname;
const dist = path.resolve(process.argv[2] ?? path.join(here, "dist"));

/** The most that the client for other pages may take, compressed. TestPageBudget limits our own page. */
const clientMax = 35_000;

await checkRefusals();

// Only the default directory is emptied, so a mistyped argument cannot delete anything.
if (process.argv[2] === undefined) await rm(dist, { recursive: true, force: true });

const noiseFiles = (folder) => ({ NOISE_THREAD: `"${folder}/v1-noise.js"`, NOISE_MODEL: `"${folder}/v1-noise.wasm"` });

const options = {
  define: noiseFiles("/client"),
  entryPoints: [path.join(here, "src/main.tsx"), path.join(here, "src/style/main.css")],
  absWorkingDir: here,
  outdir: path.join(dist, "assets"),
  entryNames: "app-[hash]",
  chunkNames: "[name]-[hash]",
  bundle: true,
  splitting: true, // a language comes when it is wanted, and a room's sheets after the room
  minify: true,
  charset: "utf8", // module scripts are always read as UTF-8; escapes are longer, packed too
  format: "esm",
  target,
  jsx: "automatic",
  jsxImportSource: "preact",
  legalComments: "none",
  metafile: true,
  logLevel: "warning",
};
const styles = onDemandStyles(options.target);
// The first pass finds the sources of the first screens, and the second builds only their messages into the first load.
const { inputs } = (await build({ ...options, plugins: [styles], write: false })).metafile;
const firstSources = await Promise.all([...staticImports(inputs, "src/main.tsx")].filter((file) => file.startsWith("src/")).map((file) => readFile(path.join(here, file), "utf8")));
const { metafile } = await build({ ...options, plugins: [styles, splitLanguages(references(firstSources)), wholeFirstLoad(inputs)] });

const relative = (file) => path.relative(dist, path.join(here, file)).replaceAll("\\", "/");
const outputs = Object.entries(metafile.outputs);
/** The one entry that was made of such a source. */
const entryOf = (source, among = outputs) => {
  const found = among.filter(([, { entryPoint }]) => entryPoint === source);
  if (found.length !== 1) throw new Error(`built ${found.length} files of ${source}, want 1`);
  return found[0][0];
};
const script = entryOf("src/main.tsx");
const style = entryOf("src/style/main.css");

/** What loads with a file: itself and what it imports without being asked. */
const withImports = (file, seen = new Set()) => {
  if (seen.has(file)) return seen;
  seen.add(file);
  for (const each of metafile.outputs[file].imports) if (each.kind === "import-statement") withImports(each.path, seen);
  return seen;
};

// What the script imports is named beside it, so that it is not fetched after it.
const parts = [...withImports(script)].filter((file) => file !== script).map((file) => `<link rel="modulepreload" href="/${relative(file)}" />`);
const languages = outputs.filter(([, { entryPoint }]) => entryPoint?.startsWith("src/text/messages/")).map(([file]) => file);
// The lobby and the replay are on-demand parts. A visit that starts at one preloads it, and the messages that it waits for.
const filesOfPart = (source) => [...withImports(entryOf(source))].filter((file) => !withImports(script).has(file));
const rests = outputs.filter(([, { entryPoint }]) => entryPoint?.startsWith("rest:")).map(([file]) => file);
const url = (file) => `/${relative(file)}`;
const languageOf = (file) => path.basename(file).replace(/(-rest)?-\w+\.js$/, "");
const byLanguage = (files) => JSON.stringify(Object.fromEntries(files.map((file) => [languageOf(file), url(file)])));
const catalogues = await Promise.all(
  languages.toSorted().map(async (file) => [languageOf(file), await readCatalogue(path.join(here, metafile.outputs[file].entryPoint))]),
);
const inEachLanguage = (pick) => JSON.stringify(Object.fromEntries(catalogues.map(([language, catalogue]) => [language, pick(catalogue)])));
// The warning about an old browser is a separate file, so that its translations are not part of the first load.
const tooOld = inEachLanguage(({ browser }) => browser.tooOld);
const tooOldUrl = `/assets/too-old-${createHash("sha256").update(tooOld).digest("hex").slice(0, 8)}.json`;
await writeFile(path.join(dist, tooOldUrl), tooOld);
const start = await build({
  entryPoints: [path.join(here, "src/start.ts")],
  bundle: true,
  write: false,
  minify: true,
  format: "iife",
  charset: "utf8",
  target: "es2017", // it must run in the browsers that it warns about
  define: {
    LANGUAGES: byLanguage(languages),
    RESTS: byLanguage(rests),
    LOBBY: JSON.stringify(filesOfPart("src/ui/lobby/lobby.tsx").map(url)),
    REPLAY: JSON.stringify(filesOfPart("src/ui/replay/replay.tsx").map(url)),
    TOO_OLD: JSON.stringify(tooOldUrl),
  },
});
// These files have stable names, because other pages load them or the node inlines them.
await build({
  entryPoints: { embed: path.join(here, "src/embed.ts"), "rotunda-room": path.join(here, "src/element.ts"), "start-cdn": path.join(here, "src/start-cdn.ts") },
  outdir: dist,
  bundle: true,
  minify: true,
  charset: "utf8",
  format: "iife",
  target,
  external: ["../graph/graph.ts"], // a player never speaks
  plugins: [{ name: "overflow", setup: (bundler) => bundler.onResolve({ filter: /^\.\/overflow\.ts$/ }, () => ({ path: "./client/v1-overflow.js", external: true })) }],
  logLevel: "warning",
});
// The service worker contains its own messages in every language, because it must work without a network.
await build({
  entryPoints: { sw: path.join(here, "src/worker/sw.ts") },
  outdir: dist,
  bundle: true,
  minify: true,
  charset: "utf8",
  format: "iife",
  target: options.target,
  define: { MESSAGES: inEachLanguage(({ worker }) => worker) },
  logLevel: "warning",
});
// The public client, its React hooks and their types. The URLs are a stable API, and npmpack packs this directory.
// The hooks import the client instead of containing a second copy of it, and the other parts load on demand.
const clientFiles = { "./client.ts": "./v1.js", "./finder.ts": "./v1-finder.js", "../graph/graph.ts": "./v1-leveller.js", "./captions.ts": "./v1-captions.js", "./resume.ts": "./v1-resume.js", "./backfill.ts": "./v1-backfill.js", "./reporter.ts": "./v1-reporter.js", "./overflow.ts": "./v1-overflow.js" };
await build({
  entryPoints: {
    v1: path.join(here, "src/client/client.ts"),
    "v1-captions": path.join(here, "src/client/room/captions.ts"),
    "v1-finder": path.join(here, "src/client/room/finder.ts"),
    "v1-leveller": path.join(here, "src/client/graph/graph.ts"),
    "v1-noise": path.join(here, "src/client/graph/noise-thread.ts"),
    "v1-backfill": path.join(here, "src/client/room/backfill.ts"),
    "v1-overflow": path.join(here, "src/client/room/overflow.ts"),
    "v1-reporter": path.join(here, "src/client/room/reporter.ts"),
    "v1-resume": path.join(here, "src/client/room/resume.ts"),
    "v1-react": path.join(here, "src/client/react.ts"),
  },
  outdir: path.join(dist, "client"),
  bundle: true,
  minify: true,
  charset: "utf8",
  format: "esm",
  target: options.target,
  external: ["react"],
  define: noiseFiles("."),
  plugins: [{ name: "client", setup: (bundler) => bundler.onResolve({ filter: /^\.\.?\// }, ({ path: file }) => clientFiles[file] && { path: clientFiles[file], external: true }) }],
  logLevel: "warning",
});
// esbuild has no hook for dynamic imports, so they are replaced in its output. See src/import-part.ts.
const replaceImports = async (file, pathOf) =>
  writeFile(file, (await readFile(file, "utf8")).replaceAll(/\bimport\("\.\/([^"]+)"\)/g, (_, name) => `importPart("${pathOf(name)}")`));
for (const [file] of outputs) if (file.endsWith(".js")) await replaceImports(path.join(here, file), (name) => `/assets/${name}`);
// A CDN may tell browsers to keep a file for hours, so the embed names the version that matches it.
const overflowVersion = createHash("sha256").update(await readFile(path.join(dist, "client/v1-overflow.js"))).digest("hex").slice(0, 8);
await replaceImports(path.join(dist, "embed.js"), (name) => `/${name}?v=${overflowVersion}`);
// Every listener fetches the page's first scripts or v1.js, so these are worth a slower minifier.
const v1 = path.join(dist, "client/v1.js");
for (const file of [v1, ...[...withImports(script)].map((each) => path.join(here, each))]) {
  await writeFile(file, (await minify(await readFile(file, "utf8"), { module: true })).code);
}
// The model's own licence and that of its FFT are comments in the library's worklet.
const suppressor = (file) => readFile(path.join(here, "node_modules/@sapphi-red/web-noise-suppressor", file));
const notices = String(await suppressor("dist/gtcrn/workletProcessor.js")).match(/(?<=\/\*!\n).*?(?=\*\/)/gs);
await writeFile(path.join(dist, "client/v1-noise.wasm"), await suppressor("dist/gtcrn.wasm"));
await writeFile(path.join(dist, "client/v1-noise-licences.txt"), [await suppressor("LICENSE"), ...notices].join("\n").replaceAll(/^\* ?/gm, ""));
const types = await clientTypes();
await writeFile(path.join(dist, "client/v1.d.ts"), types.client);
await writeFile(path.join(dist, "client/v1-react.d.ts"), types.react);
const page = await readFile(path.join(here, "src/index.html"), "utf8");
const filled = { "%START%": start.outputFiles[0].text.trim(), "%PARTS%": parts.join("\n    "), "%SCRIPT%": `/${relative(script)}`, "%STYLE%": `/${relative(style)}` };
await writeFile(path.join(dist, "index.html"), page.replaceAll(/%[A-Z]+%/g, (name) => filled[name]));
// The operator console is a separate build. Sharing chunks with it would split the listener's first load into more files.
const operator = await build({
  entryPoints: [path.join(here, "src/console/main.tsx"), path.join(here, "src/console/style/main.css")],
  absWorkingDir: here,
  outdir: path.join(dist, "assets"),
  entryNames: "console-[hash]",
  bundle: true,
  minify: true,
  charset: "utf8",
  format: "esm",
  target,
  jsx: "automatic",
  jsxImportSource: "preact",
  legalComments: "none",
  metafile: true,
  logLevel: "warning",
});
const consoleFile = (source) => `/${relative(entryOf(`src/console/${source}`, Object.entries(operator.metafile.outputs)))}`;
const consolePage = await readFile(path.join(here, "src/console/index.html"), "utf8");
await writeFile(path.join(dist, "console.html"), consolePage.replace("%SCRIPT%", consoleFile("main.tsx")).replace("%STYLE%", consoleFile("style/main.css")));
await cp(path.join(here, "public"), dist, { recursive: true });
for (const library of ["preact", "uqr"]) {
  await cp(path.join(here, `node_modules/${library}/LICENSE`), path.join(dist, `licence-${library}.txt`)); // MIT asks for it where copies go
}

const client = gzipSync(await readFile(v1), { level: 9 }).length;
if (client > clientMax) throw new Error(`the client for other pages has ${client} bytes compressed, more than ${clientMax}`);
console.log(`dist: v1.js has ${(client / 1000).toFixed(1)} kB compressed`);
