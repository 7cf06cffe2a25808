// This script is inlined in the page and runs first. It preloads the user's language in parallel with the main script,
// and the lobby or the replay if the visit starts there. It also sends a room's first requests.
// It warns if the browser is older than those of oldest.mjs.
// If the script, the style sheet or every language fails to load, for example after a network change, it waits until a
// node responds and then reloads the page.
import { matchLanguage } from "./client/core/language.ts";
import { sendEarlyRequests } from "./client/room/early-requests.ts";

/** The URL of each language file. The build defines it. */
declare const LANGUAGES: Record<string, string>;
/** The URL of the rest of each language, and the URLs of the scripts of the lobby and of the replay. */
declare const RESTS: Record<string, string>;
declare const LOBBY: string[];
declare const REPLAY: string[];
/** The URL of the warning for an old browser, in each language. */
declare const TOO_OLD: string;

/** The first and the maximum retry delay, in ms. */
const firstMs = 500;
const maxMs = 8000;

/** Polls the page with exponential backoff and reloads it once it is available. */
async function reloadWhenAvailable(): Promise<void> {
  const [navigation] = performance.getEntriesByType("navigation") as PerformanceNavigationTiming[];
  const repeated = navigation?.type === "reload"; // a reload has already failed, so wait longer
  const notice = document.createElement("p");
  notice.textContent = "The connection was lost. Trying again…";
  const showNotice = (): void => (document.querySelector("body") ?? document.documentElement).append(notice);
  if (repeated) showNotice();
  for (let wait = repeated ? maxMs : firstMs; ; wait = Math.min(2 * wait, maxMs)) {
    await new Promise((done) => setTimeout(done, wait));
    const available = await fetch(location.pathname, { method: "HEAD", cache: "no-store" }).then(
      (answer) => answer.ok,
      () => false,
    );
    if (available) break;
    showNotice();
  }
  location.reload();
}

let begun = false;
window.addEventListener("unspoken", () => {
  if (!begun) void reloadWhenAvailable();
  begun = true;
});
window.addEventListener(
  "error",
  ({ target }) => {
    const needed = target instanceof HTMLScriptElement || (target instanceof HTMLLinkElement && target.rel === "stylesheet");
    if (!needed || begun) return;
    begun = true;
    void reloadWhenAvailable();
  },
  true, // resource errors do not bubble
);

let chosen: string | null = null;
try {
  chosen = localStorage.getItem("rotunda.language");
} catch {
  // storage is unavailable
}
const spoken = [chosen, ...navigator.languages].map((each) => matchLanguage(Object.keys(LANGUAGES), each ?? "")).find(Boolean) ?? "en";
const preload = (...urls: Array<string | undefined>): void =>
  document.head.append(...urls.map((href) => Object.assign(document.createElement("link"), { rel: "modulepreload", href })));
preload(LANGUAGES[spoken]);
if (location.pathname === "/") preload(RESTS[spoken], ...LOBBY);
// The node adds this element after this script. The page is parsed long before the main script arrives.
document.addEventListener("readystatechange", () => document.querySelector("meta[name=room-ended]") && preload(RESTS[spoken], ...REPLAY), { once: true });

async function warnAboutOldBrowser(): Promise<void> {
  const warnings = (await (await fetch(TOO_OLD)).json()) as Record<string, string>;
  const warning = Object.assign(document.createElement("p"), { className: "notice", lang: spoken, dir: "auto", textContent: warnings[spoken] });
  warning.setAttribute("role", "alert");
  document.body.prepend(warning);
}

// Chrome 111, Firefox 113 and Safari 16.2 introduced color-mix. The page still tries to start, because listening may work.
if (!CSS.supports("color", "color-mix(in srgb, red, red)")) {
  document.addEventListener("DOMContentLoaded", () => void warnAboutOldBrowser());
}

sendEarlyRequests();
// The first use of WebRTC starts the browser's media threads, which would otherwise delay the offer.
if (location.pathname.startsWith("/r/")) setTimeout(() => globalThis.RTCRtpReceiver?.getCapabilities("audio"));
