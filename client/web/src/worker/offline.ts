import type { Text } from "../text/catalogue.ts";
import { directionOf } from "../text/catalogue.ts";

/** isPage reports whether a path is one of the app's pages, as opposed to an API route, a feed, an image or the console. */
export function isPage(path: string): boolean {
  return /^\/([ru]\/[^/]+)?$/.test(path);
}

const style = `:root{color-scheme:light dark}
body{display:grid;place-content:center;min-height:90vh;margin:0 24px;font:1rem/1.5 system-ui,sans-serif;text-align:center;background:#f6efe4;color:#2a1f18}
@media(prefers-color-scheme:dark){body{background:#171210;color:#f6ebdd}}
button{min-height:44px;padding:8px 24px;border:1.5px solid;border-radius:99px;background:none;color:inherit;font:inherit;font-weight:600;cursor:pointer}`;

/** The script reloads the page on a tap, and as soon as the server responds. */
const script = `document.querySelector("button").onclick=()=>location.reload();
const check=()=>fetch(location.pathname,{method:"HEAD",cache:"no-store"}).then(()=>location.reload(),()=>{});
addEventListener("online",check);setInterval(check,5000)`;

const escaped = (text: string) => text.replaceAll(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);

/** offlinePage returns the page that replaces one that could not be loaded. It needs no other file. */
export function offlinePage(language: string, words: Text["worker"], nonce: string): Response {
  const page = `<!doctype html><html lang="${escaped(language)}" dir="${directionOf(language)}"><meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1"><title>${escaped(words.offline)}</title><style nonce="${nonce}">${style}</style>
<main><h1>${escaped(words.offline)}</h1><p>${escaped(words.offlineHint)}</p><button>${escaped(words.retry)}</button></main><script nonce="${nonce}">${script}</script>`;
  const policy = `default-src 'none'; style-src 'nonce-${nonce}'; script-src 'nonce-${nonce}'; connect-src 'self'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'`;
  return new Response(page, {
    status: 503,
    headers: { "Content-Type": "text/html; charset=utf-8", "Cache-Control": "no-store", "Content-Security-Policy": policy },
  });
}
