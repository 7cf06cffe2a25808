// Bundles a module's type declarations and their dependencies into one .d.ts file.
import { spawnSync } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";

const here = import.meta.dirname;
/** Matches a top-level declaration in tsc's output, with its doc comment. */
const declaration = /(?:^\/\*\*[^\n]*(?:\n [^\n]*)*\n)?^(?:export )?(?:declare )?(?:interface|type|const|function|class|abstract class) (\w+)[^\n]*(?:\n(?!\/\*\*|export|declare|import)[^\n]*)*/gm;

/** typesOf returns the declarations of src/NAME and of every type that they refer to, without duplicates. */
export async function typesOf(name) {
  const out = await mkdtemp(path.join(tmpdir(), "rotunda-types-"));
  try {
    const { status, stdout } = spawnSync(path.join(here, "node_modules/.bin/tsc"), ["-p", here, "--rootDir", here, "--noCheck", "--declaration", "--emitDeclarationOnly", "--noEmit", "false", "--outDir", out], { encoding: "utf8" });
    if (status !== 0) throw new Error(`tsc: ${stdout}`);
    return await bundle(path.join(out, "src", name.replace(/\.ts$/, ".d.ts")));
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
    const text = own.get(name);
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
  return [...found.values()].map(({ text }) => (text.includes("export ") ? text : text.replace(/^(declare |interface |type )/m, "export $1"))).join("\n") + "\n";
}

/** parse returns a file's declarations, imports and re-exports. */
function parse(text) {
  const from = new Map();
  for (const [, names, file] of text.matchAll(/^import (?:type )?\{([^}]*)\} from "([^"]+)"/gm)) for (const name of names.split(",")) from.set(name.trim(), file);
  const reexports = [...text.matchAll(/^export \{([^}]*)\};/gm)].flatMap(([, names]) => names.split(",").map((name) => name.trim())).filter((name) => name !== "");
  return { own: new Map([...text.matchAll(declaration)].map(([whole, name]) => [name, whole.trimEnd()])), from, reexports };
}
