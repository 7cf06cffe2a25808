// esbuild makes one chunk for each set of entry points that share code. The first load would consist of 30 small files, whose
// headers and poor compression cost about 20 kB.
import { readFile } from "node:fs/promises";
import path from "node:path";

const main = path.join(import.meta.dirname, "src/main.tsx");

/**
 * Returns an esbuild plugin that makes each on-demand part import the main script, which has run by then. All code of the
 * first load is then shared by the same entry points, and stays in one chunk. inputs are those of an earlier build's metafile.
 */
export function wholeFirstLoad(inputs) {
  const dynamic = Object.values(inputs).flatMap(({ imports }) => imports.filter(({ kind }) => kind === "dynamic-import"));
  const parts = new Set(dynamic.filter((each) => /^src\/(?!text\/)/.test(each.path)).map((each) => path.join(import.meta.dirname, each.path)));
  return {
    name: "whole-first-load",
    setup({ onLoad }) {
      onLoad({ filter: /\.tsx?$/ }, async (file) => {
        if (!parts.has(file.path)) return undefined;
        return { contents: `import ${JSON.stringify(main)};${await readFile(file.path, "utf8")}`, loader: path.extname(file.path).slice(1) };
      });
    },
  };
}
