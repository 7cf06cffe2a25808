// Renders Markdown as GitHub does, with links that point into the site.
import Slugger from "github-slugger";
import hljs from "highlight.js";
import MarkdownIt from "markdown-it";
import { output, relativeURL, resolve } from "./paths.js";

/** @import { Token } from "markdown-it" */

/** The environment of `parse` and `render` must contain the page's `path`. `linkTarget` reads the paths that links resolve to. */
export const markdown = new MarkdownIt({ html: true, highlight });
export const escape = markdown.utils.escapeHtml;

/** @returns {string} */
function highlight(/** @type {string} */ code, /** @type {string} */ language) {
  if (language === "mermaid") return `<pre class="mermaid" data-pagefind-ignore>${escape(code)}</pre>`;
  return hljs.getLanguage(language) ? hljs.highlight(code, { language }).value : "";
}

/** Returns the text of inline tokens without markup. */
export function plainText(/** @type {Token[] | null | undefined} */ tokens) {
  return (tokens ?? []).map((token) => token.content).join("");
}

/** Returns the path in the repository that a link or image token points to, or nothing for any other token. */
export function linkTarget(/** @type {Token} */ token) {
  return typeof token.meta?.path === "string" ? token.meta.path : undefined;
}

markdown.core.ruler.push("links", ({ tokens, env }) => {
  const from = String(env.path);
  for (const token of tokens.flatMap((block) => block.children ?? [])) {
    const attribute = token.type === "image" ? "src" : "href";
    const href = token.attrGet(attribute);
    const target = href && resolve(from, String(href));
    if (!target) continue;
    token.attrSet(attribute, relativeURL(from, output(target.path)) + target.hash);
    token.meta = { path: target.path };
  }
});

markdown.core.ruler.push("anchors", ({ tokens }) => {
  const slugger = new Slugger();
  for (const [i, token] of tokens.entries()) {
    if (token.type === "heading_open") token.attrSet("id", slugger.slug(plainText(tokens[i + 1]?.children)));
  }
});

markdown.renderer.rules.heading_close = (tokens, i) =>
  `<a class="anchor" href="#${tokens[i - 2]?.attrGet("id")}" aria-label="Link to this section"></a></${tokens[i]?.tag}>\n`;
