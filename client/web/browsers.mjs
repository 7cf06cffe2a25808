// Usage: node browsers.mjs [--remove]
//
// Checks that the page's scripts and styles use only what the oldest supported browsers have, according to MDN's compatibility
// data. With --remove, it prints a script that deletes every other API from a newer browser, for the browser tests.
import data from "@mdn/browser-compat-data" with { type: "json" };
import { transform } from "esbuild";
import { readdir, readFile } from "node:fs/promises";
import path from "node:path";
import { oldest } from "./oldest.mjs";

/** Newer features that the sources may name, because they test for them first or work without them. */
const optional = new Set(
  [
    "Notification permission pushManager requestPermission showNotification", // client/push/support.ts
    "AudioEncoder MediaStreamTrackProcessor copyTo", // client/media/sent-audio.ts
    "AudioData MediaStreamTrackGenerator", // client/graph/noise-filter.ts
    "getDisplayMedia mozHasAudio", // client/graph/sources.ts
    "disableRemotePlayback", // client/media/frame-sink.ts
    "SpeechRecognition install", // client/media/speech.ts
    "Translator", // client/room/device-translation.ts
    "DecompressionStream", // client/media/segment-sink.ts
    "Segmenter audioSession contentHint setMicrophoneActive setSinkId sinkId share wakeLock",
    // Styles that only refine a layout, or that the build adds a prefix to
    "contain-intrinsic-block-size contain-intrinsic-size content-visibility forced-color-adjust has mask-image overflow-clip-margin resize round",
    "animation-timeline scrollbar-width text-wrap user-select",
    "browser drop maximize role stats take viewport", // other things with the same names
  ].flatMap((line) => line.split(" ")),
);

/** lacked reports whether one of the oldest browsers lacks a feature. */
function lacked(feature) {
  const has = (statement, version) =>
    !(statement.flags || statement.prefix || statement.alternative_name || statement.version_added === false) &&
    Number.parseFloat(String(statement.version_added).replace("≤", "")) <= version &&
    !(Number.parseFloat(statement.version_removed) <= version);
  return Object.entries(oldest).some(([browser, version]) => ![feature.__compat.support[browser]].flat().some((each) => has(each, version)));
}

/** Each interface or namespace and each of its members, as {owner, name, isStatic, missing}. name is "" for the interface itself. */
const apis = Object.entries({ ...data.api, ...data.javascript.builtins }).flatMap(([owner, feature]) => [
  { owner, name: "", missing: lacked(feature) },
  ...Object.entries(feature)
    .map(([key, member]) => ({ key, name: key.replace(/_static$/, ""), member }))
    .filter(({ name, member }) => member.__compat && name !== owner && /^[a-z]+$/i.test(name))
    .map(({ key, name, member }) => ({ owner, name, isStatic: key !== name, missing: lacked(member) })),
]);
const missing = apis.filter((api) => api.missing);
const missingOwners = new Set(missing.filter(({ name }) => name === "").map(({ owner }) => owner));
const supportedNames = new Set(apis.filter((api) => !api.missing).map(({ name }) => name));

/**
 * scriptFeatures returns the newer features that a script names. It knows no types, so a member of an instance counts only if no
 * supported feature has its name, and if it is called or written in camel case.
 */
function scriptFeatures(source) {
  const code = source.replaceAll(/\btext\.[\w.]+/g, ""); // messages
  const globals = new Set(code.match(/(?<![\w.#$"`'])[A-Za-z]\w+(?=[.(])|(?<=(?:new|instanceof) )[A-Z]\w+|(?<=(?:globalThis|window)\.)\w+/g));
  const qualified = new Set(code.match(/\b(?:[A-Z]\w+|navigator|document)\.\w+/g)?.map((name) => name[0].toUpperCase() + name.slice(1)));
  const members = new Set(code.match(/(?<=\.)(?:[a-z]+[A-Z]\w*|[a-z]+(?=\())/g));
  const named = ({ owner, name }) => {
    if (name === "") return globals.has(owner);
    if (qualified.has(`${owner}.${name}`) || (owner === "Window" && globals.has(name))) return true;
    return members.has(name) && !supportedNames.has(name) && !missingOwners.has(owner);
  };
  return missing.filter(named).map(({ owner, name }) => name || owner);
}

/** styleFeatures returns the newer properties, selectors, functions and at-rules that a style sheet uses. */
function styleFeatures(css) {
  const { properties, selectors, types, "at-rules": rules } = data.css;
  const used = (pattern, features) => [...css.matchAll(pattern)].map(([, name]) => name).filter((name) => features[name]?.__compat && lacked(features[name]));
  return [
    ...used(/[{;]([a-z][a-z-]+):/g, properties),
    ...used(/:([a-z][a-z-]+)(?=[^;{}]*\{)/g, selectors),
    ...used(/([a-z-]+)\(/g, { ...types, ...types.color }),
    ...used(/@([a-z-]+)/g, rules),
  ];
}

async function check() {
  const src = path.join(import.meta.dirname, "src");
  const unused = new Set(optional);
  const problems = [];
  for (const file of await readdir(src, { recursive: true })) {
    const loader = /(?<!\.d)\.(tsx?|css)$/.exec(file)?.[1];
    if (!loader || file.startsWith("text/messages")) continue;
    const { code } = await transform(await readFile(path.join(src, file), "utf8"), { loader, minifyWhitespace: true });
    for (const feature of new Set(loader === "css" ? styleFeatures(code) : scriptFeatures(code))) {
      unused.delete(feature);
      if (!optional.has(feature))
        problems.push(`src/${file}: ${feature} is missing in one of the oldest browsers; avoid it, or guard it and list it in browsers.mjs`);
    }
  }
  problems.push(...[...unused].map((feature) => `browsers.mjs: ${feature} is no longer used`));
  if (problems.length > 0) throw new Error(`\n${problems.join("\n")}`);
}

/** remove runs in a browser, and deletes the given APIs. */
function remove(list) {
  for (const [owner, name, isStatic] of list) {
    const holders = [globalThis[owner], !isStatic && globalThis[owner]?.prototype, owner === "Window" && globalThis];
    if (name === "") delete globalThis[owner];
    else for (const holder of holders) if (holder) Reflect.deleteProperty(holder, name);
  }
}

if (process.argv[2] !== "--remove") await check();
else {
  const membersFirst = missing.toSorted((a, b) => b.name.length - a.name.length);
  console.log(`(${remove})(${JSON.stringify(membersFirst.map(({ owner, name, isStatic }) => [owner, name, isStatic]))})`);
}
