// Generates the type declarations of the public client and its React hooks.
import { spawnSync } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

const here = import.meta.dirname;
/** Matches a top-level declaration in tsc's output, with its doc comment. */
const declaration =
  /(?:^\/\*\*[^\n]*(?:\n [^\n]*)*\n)?^(?:export )?(?:declare )?(?:interface|type|const|function|class|abstract class) (\w+)[^\n]*(?:\n(?!\/\*\*|export|declare|import)[^\n]*)*/gm;

/** The source checks paths against the API's routes. Programs may pass any string, so the public types replace these declarations. */
const widened = { RoomCall: "type RoomCall = [method: string, path: string, body?: unknown];", RoomPath: "type RoomPath = string;" };

/** clientTypes returns the text of two .d.ts files. The client's is self-contained, and the hooks' imports from it. */
export async function clientTypes() {
  const out = await mkdtemp(path.join(tmpdir(), "rotunda-types-"));
  try {
    const { status, stdout } = spawnSync(
      path.join(here, "node_modules/.bin/tsc"),
      ["-p", here, "--rootDir", here, "--noCheck", "--declaration", "--emitDeclarationOnly", "--stripInternal", "--noEmit", "false", "--outDir", out],
      { encoding: "utf8" },
    );
    if (status !== 0) throw new Error(`tsc: ${stdout}`);
    const react = await readFile(path.join(out, "src/client/react.d.ts"), "utf8");
    return { client: await bundle(path.join(out, "src/client/client.d.ts")), react: react.replaceAll('"./client.ts"', '"./v1.js"') };
  } finally {
    await rm(out, { recursive: true, force: true });
  }
}

/** bundle collects all declarations of the entry file and follows their references into other files. */
async function bundle(entry) {
  const files = new Map();
  const read = async (file) => {
    if (!files.has(file)) files.set(file, parse(await readFile(file, "utf8")));
    return files.get(file);
  };
  const found = new Map(); // the file and text of each declaration, by name
  const wanted = [...(await read(entry)).own.keys(), ...(await read(entry)).reexports].map((name) => ({ name, file: entry }));
  for (const { name, file } of wanted) {
    const { own, from } = await read(file);
    const text = Object.hasOwn(widened, name) ? widened[name] : own.get(name);
    if (text === undefined) {
      const other = from.get(name);
      if (other !== undefined) wanted.push({ name, file: path.join(path.dirname(file), other.replace(/\.ts$/, ".d.ts")) });
      continue; // names that are not imported are built in
    }
    const known = found.get(name);
    if (known?.file === file) continue;
    if (known) throw new Error(`two types are called ${name}: in ${known.file} and ${file}`);
    found.set(name, { file, text });
    for (const [word] of text.replaceAll(/\/\*[\s\S]*?\*\//g, "").matchAll(/\b[A-Z]\w*|(?<=typeof )\w+/g)) if (word !== name) wanted.push({ name: word, file });
  }
  // Every type is exported. A class, function or constant is exported only if the module exports it at run time.
  const { own, reexports } = await read(entry);
  const declare = ([name, { text }]) => {
    const exported = /^(export )?(interface|type) /m.test(text) || reexports.includes(name) || /^export /m.test(own.get(name) ?? "");
    return text.replace(/^(?:export )?(declare |interface |type )/m, exported ? "export $1" : "$1");
  };
  return [...[...found].map(declare), "export {};\n"].join("\n"); // without the last line, a .d.ts file exports everything
}

/** parse returns a file's declarations, imports and re-exports. */
function parse(text) {
  const from = new Map();
  for (const [, names, file] of text.matchAll(/^import (?:type )?\{([^}]*)\} from "([^"]+)"/gm))
    for (const name of names.split(",")) from.set(name.trim(), file);
  const reexports = [...text.matchAll(/^export \{([^}]*)\};/gm)]
    .flatMap(([, names]) => names.split(",").map((name) => name.trim()))
    .filter((name) => name !== "");
  return { own: new Map([...text.matchAll(declaration)].map(([whole, name]) => [name, whole.trimEnd()])), from, reexports };
}
