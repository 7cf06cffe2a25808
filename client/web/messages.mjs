// Splits each language into the messages that the first screens use and the rest, which load with the first on-demand
// part of the page. The split follows the references in the source, so a language remains one source file.
import { transform } from "esbuild";
import { readFile } from "node:fs/promises";
import path from "node:path";

/** Returns the source files that load with an entry point, according to esbuild's metafile. */
export function staticImports(inputs, file, seen = new Set()) {
  if (seen.has(file)) return seen;
  seen.add(file);
  for (const each of inputs[file]?.imports ?? []) if (each.kind === "import-statement") staticImports(inputs, each.path, seen);
  return seen;
}

/** Returns the references to messages in the given sources, as "section.key", or as "section" where no key follows. */
export function references(sources) {
  const found = new Set();
  for (const source of sources) {
    if (/\btext\[|\} = text;/.test(source)) throw new Error("refer to messages as text.section or text.section.key, so that the build can find them");
    for (const [, reference] of source.matchAll(/\btext\.(\w+(?:\.\w+)?)/g)) found.add(reference);
  }
  return found;
}

/** Divides a catalogue into the referenced messages and the others. */
export function split(catalogue, referenced) {
  const first = {};
  const rest = {};
  for (const [name, section] of Object.entries(catalogue)) {
    if (typeof section === "string" || referenced.has(name)) first[name] = section;
    else for (const [key, message] of Object.entries(section)) ((referenced.has(`${name}.${key}`) ? first : rest)[name] ??= {})[key] = message;
  }
  return { first, rest };
}

/** Returns the messages in a language's source file. */
export async function readCatalogue(file) {
  const source = await readFile(file, "utf8");
  if (file.endsWith(".json")) return JSON.parse(source);
  const { code } = await transform(source, { loader: "ts" });
  return (await import(`data:text/javascript,${encodeURIComponent(code)}`)).default;
}

/** Returns an esbuild plugin that builds each language as its referenced messages and a function that loads the rest. */
export function splitLanguages(referenced) {
  return {
    name: "split-languages",
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /^rest:/ }, (asked) => ({ path: `${path.parse(asked.importer).name}-rest`, namespace: "rest", pluginData: asked.pluginData }));
      onLoad({ filter: /./, namespace: "rest" }, (file) => ({ contents: `export default ${JSON.stringify(file.pluginData)}` }));
      onLoad({ filter: /text.messages.[\w-]+\.(json|ts)$/, namespace: "file" }, async (file) => {
        const { first, rest } = split(await readCatalogue(file.path), referenced);
        return { contents: `export default ${JSON.stringify(first)}; export const rest = () => import("rest:");`, pluginData: rest };
      });
    },
  };
}
