// Eleventy builds the manual and the contributors' guide into bin/site, and Pagefind then indexes them. Run `make site`.
import { existsSync, readFileSync } from "node:fs";
import { bookOf, books } from "./books.js";
import { markdown } from "./markdown.js";
import { collect, navigation } from "./pages.js";
import { kind, output, relativeURL, root } from "./paths.js";

export const config = { dir: { includes: ".", output: "../../bin/site" }, templateFormats: ["md"], markdownTemplateEngine: false };

/** Returns a page's weight in search results. Guides rank above other pages, and source files and listings are not indexed. */
function searchWeight(/** @type {string} */ path) {
  if (kind(path) === "source" || (kind(path) === "folder" && !existsSync(`${root}${path}/README.md`))) return 0;
  return /^docs\/(use\/|operate\/|develop\/|[^/]*\.md)/.test(path) ? 1 : 0.5;
}

export default function configure(/** @type {EleventyConfig} */ eleventy) {
  const { pages, paths } = collect();
  const navigations = new Map(books.map((book) => [book, navigation(book.index)]));
  const version = readFileSync(`${root}VERSION`, "utf8").trim();

  eleventy.setLibrary("md", markdown);
  for (const { text, ...page } of pages) {
    const { path } = page;
    const book = bookOf(path);
    const sections = navigations.get(book) ?? [];
    const sectionOf = (/** @type {string} */ target) => sections.find(({ items }) => items.some((item) => item.path === target));
    eleventy.addTemplate(`${output(path)}.md`, text, {
      ...page,
      version,
      book,
      otherBook: books.find((other) => other !== book),
      sections: sections.map(({ title, items }) => ({ title, items: items.map((item) => ({ ...item, file: item.path && output(item.path) })) })),
      openSection: (sectionOf(path) ?? sectionOf(path.replace(/\/[^/]*$/, "")) ?? sections[0])?.title,
      base: relativeURL(path, ".") || ".",
      weight: searchWeight(path),
      layout: "layout.njk",
      permalink: output(path),
    });
  }
  for (const path of paths) {
    if (kind(path) === "asset") eleventy.addPassthroughCopy({ [`../../${path}`]: path });
    // The suffix keeps browsers from running the HTML examples.
    if (kind(path) === "source") eleventy.addPassthroughCopy({ [`../../${path}`]: `${path}.txt` });
  }
  eleventy.addPassthroughCopy({
    assets: "assets",
    "../../client/web/public/favicon.svg": "assets/favicon.svg",
    "node_modules/@mermaid-js/tiny/dist/mermaid.tiny.js": "assets/mermaid.js",
    "node_modules/@mermaid-js/tiny/LICENSE": "assets/mermaid-license.txt",
    "node_modules/highlight.js/styles/github.css": "assets/code-light.css",
    "node_modules/highlight.js/styles/github-dark.css": "assets/code-dark.css",
  });
}
