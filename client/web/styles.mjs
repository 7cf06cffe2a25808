// Lets an on-demand part of the page bring its own style sheet with `import "../style/name.css"`. The rules become part
// of the script's chunk, so they need no request of their own and apply before the part first renders.
import { transform } from "esbuild";
import { readFile } from "node:fs/promises";
import path from "node:path";

/**
 * Returns an esbuild plugin that turns a style sheet imported by a script into code that appends its rules to the page's
 * main sheet. The Content Security Policy forbids inline style elements, but allows the CSSOM.
 */
export function onDemandStyles(target) {
  return {
    name: "on-demand-styles",
    setup({ onLoad, onResolve }) {
      onResolve({ filter: /\.css$/ }, (asked) =>
        asked.kind === "import-statement" ? { path: path.resolve(asked.resolveDir, asked.path), suffix: "?script" } : undefined,
      );
      onLoad({ filter: /\.css$/ }, async (file) => {
        if (file.suffix !== "?script") return undefined;
        const { code } = await transform(await readFile(file.path, "utf8"), { loader: "css", minify: true, charset: "utf8", target });
        const rule = JSON.stringify(`@media all{${code.trim()}}`); // insertRule accepts only one rule
        return {
          contents: `const { sheet } = document.getElementById("styles"); sheet.insertRule(${rule}, sheet.cssRules.length);`,
          loader: "js",
          watchFiles: [file.path],
        };
      });
    },
  };
}
