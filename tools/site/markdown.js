// Renders Markdown as GitHub does, with links that point into the site.
import Slugger from "github-slugger";
import hljs from "highlight.js";
import MarkdownIt from "markdown-it";
import { output, relativeURL, resolve } from "./paths.js";

/** @typedef {ReturnType<MarkdownIt["parse"]>[number]} Token */

/** The environment of `parse` and `render` must contain the page's `path`. Each link token gets the path of its target as `meta`. */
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

markdown.core.ruler.push("links", ({ tokens, env }) => {
  for (const token of tokens.flatMap((block) => block.children ?? [])) {
    const attribute = token.type === "image" ? "src" : "href";
    const href = token.attrGet(attribute);
    const target = href && resolve(env.path, href);
    if (!target) continue;
    token.attrSet(attribute, relativeURL(env.path, output(target.path)) + target.hash);
    token.meta = target.path;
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
