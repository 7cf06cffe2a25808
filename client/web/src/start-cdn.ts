// This script is inlined in a page or an embed whose files come from a CDN, and runs first. If the CDN fails or stalls, the node serves the files.
//
// A part that comes from the node imports the first load by the node's URLs. The page's import map resolves these to the CDN's copies, which
// have already run (node/webserver/webapp/cdn.go).

/** The CDN counts as stalled if no script or style sheet arrives for this long. */
const patienceMs = 5_000;

const mirror = `${document.currentScript?.dataset["cdn"]}/cdn`;
const parts = new Map<string, Promise<object>>(); // by path, so that a part is not loaded from both sources
let arrived = 0; // scripts and style sheets
let failed = false; // the node has served a part that the CDN has not

new PerformanceObserver((list) => (arrived += list.getEntries().filter(({ name }) => /\.(js|css)(\?|$)/.test(name)).length)).observe({ type: "resource" });

/** stalled resolves when downloads have stopped. */
async function stalled(): Promise<undefined> {
  for (let before = -1; before !== arrived;) {
    before = arrived;
    await new Promise((resolve) => setTimeout(resolve, patienceMs));
  }
}

async function load(path: string): Promise<object> {
  const cached = failed ? undefined : await Promise.race([import(mirror + path) as Promise<object>, stalled()]).catch(() => undefined);
  if (cached) return cached;
  const part = (await import(path)) as object;
  failed = true;
  return part;
}

globalThis.importPart = (path) => {
  const part = parts.get(path) ?? load(path);
  parts.set(path, part);
  part.catch(() => parts.delete(path));
  return part;
};

/** loadFromNode replaces the page with the variant that does not use the CDN. */
function loadFromNode(): void {
  location.replace(`${location.pathname}${location.search ? `${location.search}&` : "?"}direct${location.hash}`);
}

let started = false;
document.addEventListener("DOMContentLoaded", () => (started = true)); // it waits for the main script
void stalled().then(() => started || loadFromNode());
window.addEventListener(
  "error",
  (event) => {
    const { target } = event;
    if (!(target instanceof HTMLScriptElement || (target instanceof HTMLLinkElement && target.rel === "stylesheet"))) return;
    event.stopImmediatePropagation(); // start.ts would reload this variant
    loadFromNode();
  },
  true, // resource errors do not bubble
);
if (!HTMLScriptElement.supports("importmap")) loadFromNode();

export {};
