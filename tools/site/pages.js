// Finds the site's pages and its navigation.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { posix } from "node:path";
import { linkTarget, markdown, plainText } from "./markdown.js";
import { kind, resolve, root } from "./paths.js";

/** @typedef {{ path: string, text: string, title: string, headings: { id: string, text: string }[] }} Page */
/** @typedef {{ title: string, items: { text: string, path?: string }[] }} Section An item without a path labels the items after it. */

// Listings contain only tracked files, because a checkout may also contain keys. GitHub Pages does not publish hidden files.
const tracked = execFileSync("git", ["ls-files", "-z"], { cwd: root, encoding: "utf8" })
  .split("\0")
  .filter((path) => path && !/(^|\/)\./.test(path) && existsSync(root + path));

/** Returns a Markdown list of a folder's entries. */
function listing(/** @type {string} */ folder) {
  const prefix = `${folder}/`;
  const names = new Set(tracked.filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length).replace(/\/.*/, "/")));
  names.delete("README.md");
  return [...names].map((name) => `- [${name.replace(/\.md$/, "")}](${encodeURI(name)})\n`).join("");
}

/** Returns the Markdown of the page for a Markdown file, a source file or a folder. */
function pageText(/** @type {string} */ path) {
  if (kind(path) === "folder") {
    if (!existsSync(`${root}${path}/README.md`)) return `# ${path}\n\n${listing(path)}`;
    const readme = readFileSync(`${root}${path}/README.md`, "utf8");
    return path === "." || path.startsWith("docs") ? readme : `${readme}\n## Files\n\n${listing(path)}`;
  }
  const text = readFileSync(root + path, "utf8");
  if (kind(path) === "markdown") return text;
  const name = posix.basename(path);
  const fence = "`".repeat(10);
  return `# ${path}\n\n<a href="${name}.txt" download="${name}">Download</a>\n\n${fence}${name.split(".").at(-1)}\n${text.trimEnd()}\n${fence}\n`;
}

/** Returns the pages in the root and in docs, and everything that is reachable from them. */
export function collect() {
  /** @type {Page[]} */
  const pages = [];
  const paths = new Set(tracked.filter((path) => /^(docs\/.*|[^/]*)\.md$/.test(path)).flatMap((path) => resolve(".", path)?.path ?? []));
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    if (kind(path) === "asset") continue;
    const text = pageText(path);
    const tokens = markdown.parse(text, { path });
    for (const target of tokens.flatMap((block) => block.children ?? []).map(linkTarget)) if (target) paths.add(target);
    const headings = (/** @type {string} */ tag) =>
      tokens.flatMap((token, i) =>
        token.type === "heading_open" && token.tag === tag ? { id: String(token.attrGet("id")), text: plainText(tokens[i + 1]?.children) } : [],
      );
    pages.push({ path, text, title: headings("h1")[0]?.text ?? path, headings: headings("h2") });
  }
  return { pages, paths };
}

/** Returns a section for each heading of a book's index that has links below it. A paragraph that ends in a colon becomes a label. */
export function navigation(/** @type {string} */ index) {
  /** @type {Section[]} */
  const sections = [];
  const tokens = markdown.parse(pageText(index), { path: index });
  for (const [i, { children, content }] of tokens.entries()) {
    if (!children) continue;
    if (tokens[i - 1]?.tag === "h2") sections.push({ title: plainText(children), items: [] });
    const items = sections.at(-1)?.items;
    if (content.endsWith(":")) items?.push({ text: plainText(children).slice(0, -1) });
    for (const [start, link] of children.entries()) {
      const path = linkTarget(link);
      if (link.type !== "link_open" || !path) continue;
      const end = children.findIndex((token, j) => j > start && token.type === "link_close");
      items?.push({ text: plainText(children.slice(start, end)).replace(/^./, (first) => first.toUpperCase()), path });
    }
  }
  return sections.filter(({ items }) => items.length > 0);
}
