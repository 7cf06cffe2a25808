// The site has the same layout as the repository. Every path here is relative to the root of one or the other.
import { existsSync, realpathSync, statSync } from "node:fs";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";

export const root = fileURLToPath(new URL("../../", import.meta.url));

// A larger source file, such as the OpenAPI document, would make a slow page.
const sourceBytesMax = 200_000;

/** Returns how a path is published. An asset is copied, and everything else becomes a page. */
export function kind(/** @type {string} */ path) {
  const stat = statSync(root + path);
  if (stat.isDirectory()) return "folder";
  if (path.endsWith(".md")) return "markdown";
  return /\.(png|jpe?g|gif|webp|svg)$/.test(path) || stat.size > sourceBytesMax ? "asset" : "source";
}

/** Returns the site's file for a path in the repository. */
export function output(/** @type {string} */ path) {
  return {
    folder: posix.join(path, "index.html"),
    markdown: path.replace(/\.md$/, ".html"),
    source: `${path}.html`,
    asset: path,
  }[kind(path)];
}

/** Returns the target of a link in the page `from`, or nothing for an absolute URL or a bare anchor. A README resolves to its folder. */
export function resolve(/** @type {string} */ from, /** @type {string} */ href) {
  if (/^(#|[a-z]+:)/.test(href)) return undefined;
  const [name = "", anchor] = href.split("#");
  const linked = posix.join(posix.dirname(output(from)), decodeURI(name));
  if (linked.startsWith("..") || !existsSync(root + linked)) throw new Error(`${from} links to ${href}, which is not in the repository`);
  const path = posix.relative(root, realpathSync(root + linked)) || ".";
  return { path: posix.basename(path) === "README.md" ? posix.dirname(path) : path, hash: anchor ? `#${anchor}` : "" };
}

/** Returns the URL of a site file relative to the page `from`, so that the site works under any path. */
export function relativeURL(/** @type {string} */ from, /** @type {string} */ file) {
  return encodeURI(posix.relative(posix.dirname(output(from)), file));
}
