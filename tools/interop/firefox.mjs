// Usage: firefox.mjs LINK
//
// Drives a room's page in Firefox with one command per line from standard input. After each command it prints a line of
// JSON with the incoming audio level and the page's state.
import { createInterface } from "node:readline";
import puppeteer from "puppeteer-core";

const [link] = process.argv.slice(2);
/** The timeout is generous because a busy machine needs half a minute to start a browser. */
const timeoutMs = 120_000;
/** FIREFOX_PROXY is the host:port of an HTTP proxy for all requests. */
const [proxy, port] = process.env.FIREFOX_PROXY?.split(":") ?? [];
const proxyPrefs = proxy ? { "network.proxy.type": 1, "network.proxy.http": proxy, "network.proxy.http_port": Number(port), "network.proxy.ssl": proxy, "network.proxy.ssl_port": Number(port) } : {};
const browser = await puppeteer.launch({
  browser: "firefox",
  executablePath: process.env.ROTUNDA_FIREFOX ?? "/usr/bin/firefox-esr",
  headless: true,
  acceptInsecureCerts: true,
  timeout: timeoutMs,
  extraPrefsFirefox: { "media.autoplay.default": 0, "media.navigator.permission.disabled": true, "media.navigator.streams.fake": true, "intl.accept_languages": "en", ...proxyPrefs },
});
const page = await browser.newPage();
page.setDefaultTimeout(timeoutMs);
await page.evaluateOnNewDocument(() => {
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
});

/** shown returns the page's last frame, or the page itself if it has no iframe. */
const shown = () => page.frames().at(-1);

const press = async (name) => {
  const button = `::-p-xpath(//*[self::button or self::a][not(@disabled)][@aria-label="${name}" or contains(normalize-space(.), "${name}")])`;
  await (await shown().waitForSelector(button, { visible: true })).click();
};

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
  look: async () => undefined,
  listen: async () => undefined,
  press,
  tick: async (label) => (await shown().waitForSelector(`::-p-xpath(//label[contains(normalize-space(.), "${label}")]//input)`, { visible: true })).click(),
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
  console.log(JSON.stringify({ level: heard.at(-1), levels: heard, ...shows }));
}
await browser.close();
