// Usage: firefox.mjs LINK
//
// Drives a room's page in Firefox with one command per line from standard input. After each command it prints a line of
// JSON with the incoming audio level and the page's state.
import { execFileSync } from "node:child_process";
import { setPriority } from "node:os";
import { createInterface } from "node:readline";
import puppeteer from "puppeteer-core";

const [link] = process.argv.slice(2);
/** The timeout is generous because a busy machine needs half a minute to start a browser. */
const timeoutMs = 120_000;
/** FIREFOX_PROXY is the host:port of an HTTP proxy for all requests. */
const [proxy, port] = process.env.FIREFOX_PROXY?.split(":") ?? [];
const proxyPrefs = proxy ? { "network.proxy.type": 1, "network.proxy.http": proxy, "network.proxy.http_port": Number(port), "network.proxy.ssl": proxy, "network.proxy.ssl_port": Number(port) } : {};
/** FIREFOX_PUSH is the WebSocket URL of a mock push service. Without it, Firefox connects to no push service. */
const push = process.env.FIREFOX_PUSH;
const pushPrefs = push && {
  "dom.push.serverURL": push,
  "dom.push.testing.allowInsecureServerURL": true,
  "dom.push.connection.enabled": true,
  "dom.push.retryBaseInterval": 200,
  "network.manage-offline-status": false, // the test's network namespace has no route
  "permissions.default.desktop-notification": 1,
  "alerts.useSystemBackend": false,
};
/** FIREFOX_MOCK_OUTPUT gives Firefox mock audio outputs. On a machine without an output, its AudioContexts stay suspended. */
const outputPrefs = process.env.FIREFOX_MOCK_OUTPUT && { "media.cubeb.force_mock_context": true };
/** FIREFOX_NO_COOKIES blocks all cookies, and with them all storage. */
const cookiePrefs = process.env.FIREFOX_NO_COOKIES && { "network.cookie.cookieBehavior": 2 };
/** PULSE_SOURCE selects a real capture. Painting without a GPU would starve the audio threads. */
const microphonePrefs = process.env.PULSE_SOURCE && { "media.navigator.streams.fake": false, "layout.frame_rate": 3 };
const browser = await puppeteer.launch({
  browser: "firefox",
  executablePath: process.env.ROTUNDA_FIREFOX ?? "/usr/bin/firefox-esr",
  headless: true,
  acceptInsecureCerts: true,
  timeout: timeoutMs,
  args: push ? ["--remote-allow-system-access"] : [], // notifications are windows of the browser itself
  extraPrefsFirefox: { "media.autoplay.default": 0, "media.navigator.permission.disabled": true, "media.navigator.streams.fake": true, "intl.accept_languages": "en", ...proxyPrefs, ...pushPrefs, ...outputPrefs, ...cookiePrefs, ...microphonePrefs },
});
let page = await browser.newPage();
page.setDefaultTimeout(timeoutMs);
const trackConnections = () => {
  const Connection = RTCPeerConnection;
  window.testConnections = [];
  window.RTCPeerConnection = function (config) {
    const made = new Connection(config);
    const close = made.close.bind(made);
    made.testClosed = new Promise((resolve) => (made.close = () => resolve(close()))); // Firefox never settles a pending getStats after close
    window.testConnections.push(made);
    return made;
  };
  window.RTCPeerConnection.prototype = Connection.prototype;
};
await page.evaluateOnNewDocument(trackConnections);

/** withPopups calls a function in the browser's own window, with the popup windows of all notifications and an argument. */
const withPopups = async (use, argument = null) => {
  const { result: tree } = await browser.connection.send("browsingContext.getTree", { "moz:scope": "chrome", maxDepth: 0 });
  const { context } = tree.contexts.find(({ url }) => url.endsWith("/browser.xhtml"));
  const popups = `[...Services.wm.getEnumerator("alert:alert")].filter((each) => !each.closed && each.gAlertListener)`;
  const expression = `JSON.stringify((${use})(${popups}, ${JSON.stringify(argument)}) ?? null)`;
  const { result } = await browser.connection.send("script.evaluate", { expression, target: { context }, awaitPromise: false });
  if (result.type !== "success") throw new Error(result.exceptionDetails.text);
  return JSON.parse(result.result.value);
};

/** notifications returns the title and the text of each notification on the screen. */
const notifications = () =>
  withPopups((popups) => popups.map(({ document }) => `${document.getElementById("alertTitleLabel").value}: ${document.getElementById("alertTextLabel").textContent}`));

/** shown returns the page's last frame, or the page itself if it has no iframe. */
const shown = () => page.frames().at(-1);

/** click clicks the control that matches an XPath. It repeats a click that the page ignored because the control had just appeared. */
const click = async (xpath) => {
  const watch = () => {
    window.testIgnored = false;
    addEventListener("click", (event) => (window.testIgnored = event.defaultPrevented), { capture: true, once: true });
  };
  for (const began = Date.now(); Date.now() - began < 30_000; await new Promise((done) => setTimeout(done, 250))) {
    const control = await shown().waitForSelector(`::-p-xpath(${xpath})`, { visible: true });
    await control.evaluate(watch);
    await control.click();
    const ignored = control.evaluate(() => window.testIgnored).catch(() => false); // a link may have left the page
    if (!(await ignored)) return;
  }
  throw new Error(`the page ignores clicks on ${xpath}`);
};

const press = (name) => click(`//*[self::button or self::a][not(@disabled)][@aria-label="${name}" or contains(normalize-space(.), "${name}")]`);

/** levels samples the level of the loudest incoming track (0 to 1) the given number of times, 50 ms apart. */
const levels = (times) =>
  shown().evaluate(async (wanted) => {
    const found = [];
    while (found.length < wanted) {
      if (found.length > 0) await new Promise((done) => setTimeout(done, 50));
      let loudest = 0;
      for (const connection of window.testConnections) {
        if (connection.connectionState !== "connected") continue;
        const reports = await Promise.race([connection.getStats(), connection.testClosed]);
        for (const report of reports?.values() ?? []) if (report.type === "inbound-rtp") loudest = Math.max(loudest, report.audioLevel ?? 0);
      }
      found.push(loudest);
    }
    return found;
  }, times);

const steps = {
  visit: (other) => page.goto(other || link),
  open: async () => {
    await page.goto(link);
    await (await page.waitForSelector("form.join input")).type("Fay");
    await press("Start listening");
  },
  name: async (name) => (await page.waitForSelector("form.join input")).type(name),
  look: async () => undefined,
  listen: async () => undefined,
  press,
  run: (expression) => page.evaluate(expression),
  // On a desktop, rtkit gives the audio threads real-time priority. Without it, this lowers the threads that paint and run scripts.
  prioritize: async () => {
    const threads = execFileSync("ps", ["-L", "-s", String(browser.process().pid), "-o", "tid=,comm="], { encoding: "utf8" });
    for (const [, id] of threads.matchAll(/(\d+) (firefox|Web Content|Isolated|Renderer|WR|SwComposite|TaskCon)/g)) setPriority(Number(id), 15);
  },
  upload: async (file) => (await page.waitForSelector("input[type=file]")).uploadFile(file),
  wait: (selector) => page.waitForSelector(selector),
  holds: async (expression) => {
    const deadline = Date.now() + timeoutMs;
    while (!(await page.evaluate(expression))) {
      if (Date.now() > deadline) throw new Error(`not true: ${expression}`);
      await new Promise((done) => setTimeout(done, 100));
    }
  },
  // Clicks the notification. If a path is given, the click must open it in a new tab, and later steps use that tab.
  tap: async (path) => {
    await withPopups(([popup]) => popup.document.getElementById("alertTextLabel").click());
    if (!path) return;
    page = await (await browser.waitForTarget((target) => target.type() === "page" && target.url().endsWith(path), { timeout: timeoutMs })).page();
    page.setDefaultTimeout(timeoutMs);
    await page.waitForSelector("[data-phase]");
    await page.evaluate(trackConnections);
    await page.evaluateOnNewDocument(trackConnections);
  },
  // Firefox's own popups have no action buttons, so this reports the action as a system's notification centre would.
  action: (name) =>
    withPopups(([popup], action) => {
      popup.gAlertListener.observe({ action, QueryInterface: ChromeUtils.generateQI(["nsIAlertAction"]) }, "alertclickcallback", popup.gAlertCookie);
      popup.close();
    }, name),
  tick: (label) => click(`//label[contains(normalize-space(.), "${label}")]//input`),
};
for await (const line of createInterface({ input: process.stdin })) {
  const [step, ...words] = line.split(" ");
  await steps[step](words.join(" "));
  const shows = await shown().evaluate(() => ({
    phase: document.querySelector("[data-phase]")?.dataset.phase,
    speaking: [...document.querySelectorAll("[data-speaking=true] .person-name bdi")].map((name) => name.textContent),
    text: document.body.innerText,
    connections: window.testConnections.length,
  }));
  const heard = await levels(step === "listen" ? Number(words[0]) : 1);
  console.log(JSON.stringify({ level: heard.at(-1), levels: heard, ...shows, notifications: push ? await notifications() : [] }));
}
await browser.close();
