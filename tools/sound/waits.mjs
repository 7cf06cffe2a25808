// Times how long users wait for audio behind a long path, and prints the table in docs/internals/performance.md. `make waits` runs it.
// Each run uses a new Chromium, and ends when a sound card plays the first loud sample. The options are environment variables:
//
// SCENES   some of: library page speak language replay; default all
// RTT      the round trip in ms; default 200
// LOSS     the percentage of packets lost in each direction; default 0
// HTTPS=0  uses plain HTTP
// RUNS     the number of runs, of which the table has the median; default 5
// SETTLE   how many seconds a run waits at most for an idle machine; default 30
// TRACE=1  prints the distant browser's requests
// ROTUNDA  another binary
import { spawn } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium, createRoom, launch, node, request, setPath, speaker, waitUntilIdle, work } from "./shared.mjs";

/** @typedef {import("puppeteer-core").Page} Page */
/** @typedef {{id: string, token: string}} Room */

const { SCENES, RTT = "200", LOSS = "0", RUNS = "5", SETTLE = "30", TRACE } = process.env;
/** A run fails if nothing is audible after this long. */
const patienceMs = 30_000;
/** A sample of at least this amplitude, about -40 dBFS, is audible. */
const audible = 330;

/** monitor returns an emitter of the event "audio", with the time, whenever a sound card plays. @param {string} sink */
function monitor(sink) {
  const card = new EventEmitter();
  const { stdout } = spawn("parec", ["-d", `${sink}.monitor`, "--format=s16le", "--rate=16000", "--channels=1", "--latency-msec=5"]);
  stdout.on("data", (/** @type {Buffer} */ bytes) => {
    const samples = Array.from({ length: bytes.length >> 1 }, (_, i) => bytes.readInt16LE(2 * i));
    if (samples.some((sample) => Math.abs(sample) >= audible)) card.emit("audio", performance.now());
  });
  return card;
}

/** useBuzzer runs in a page, and replaces the microphone with a buzz that has no pauses. Its vibrato keeps noise filters from removing it. */
function useBuzzer() {
  navigator.mediaDevices.getUserMedia = async () => {
    const context = new AudioContext({ sampleRate: 48_000 });
    const buzz = new OscillatorNode(context, { type: "sawtooth", frequency: 200 });
    const vibrato = new OscillatorNode(context, { frequency: 5 });
    const output = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
    vibrato.connect(new GainNode(context, { gain: 40 })).connect(buzz.frequency);
    buzz.connect(new GainNode(context, { gain: 0.1 })).connect(output);
    for (const oscillator of [buzz, vibrato]) oscillator.start();
    return output.stream;
  };
}

/** pressWhenShown runs in a page. It enters a name if the page asks for one, and presses a button as soon as it exists. @param {string} selector */
function pressWhenShown(selector) {
  const observer = new MutationObserver(() => {
    const button = document.querySelector(selector);
    if (!button) return;
    observer.disconnect();
    const field = button.form?.elements.namedItem("name");
    if (field) Object.assign(field, { value: "Listener" }).dispatchEvent(new Event("input"));
    setTimeout(() => button.click());
  });
  observer.observe(document, { childList: true, subtree: true });
}

/** loadLibrary opens an empty page of the node, and imports the client library. @param {Page} page */
async function loadLibrary(page) {
  await page.setBypassCSP(true);
  await page.evaluateOnNewDocument(useBuzzer);
  await page.goto(`${node}/v1/door`);
  await page.evaluate(async () => void (window.rotunda = await import("/client/v1.js")));
  return page;
}

/** @param {Page} page has the library @param {Room} room @param {{token?: string, name?: string}} options */
const listen = (page, { id }, options) => page.evaluate((url, given) => (window.room = rotunda.connect(url, given)).listen(), `${node}/r/${id}`, options);

const near = await launch(chromium, "listener", "microphone");

/** enter joins a room next to the node. @param {Room} room @param {string} token @param {boolean} speaks */
async function enter(room, token, speaks) {
  const page = await loadLibrary(await near.newPage());
  await listen(page, room, { token, noiseSuppression: "off" });
  if (speaks) await page.evaluate(() => window.room.speak());
}

/** @param {Room} room @param {string} method @param {string} route @param {object} [body] */
const asHost = ({ id, token }, method, route, body = {}) => request(`/v1/rooms/${id}${route}`, token, body, method);

/** openLink returns the action that opens a room's link and presses a button. @param {Page} page @param {Room} room @param {string} button */
async function openLink(page, { id }, button) {
  await page.evaluateOnNewDocument(pressWhenShown, button);
  return () => page.goto(`${node}/r/${id}`, { waitUntil: "domcontentloaded" });
}

/**
 * A scene's stage prepares a room once. Its prepare readies a new distant page, and returns the action that starts the clock.
 * @type {Record<string, {title: string, heardNear?: boolean, record?: boolean, stage: (room: Room) => Promise<unknown>,
 *   prepare: (page: Page, room: Room) => Promise<() => Promise<unknown>>}>}
 */
const scenes = {
  library: {
    title: "From `connect()` and `listen()`, as a new guest",
    stage: (room) => enter(room, room.token, true),
    async prepare(page, room) {
      await loadLibrary(page);
      return () => listen(page, room, { name: "Listener" });
    },
  },
  page: {
    title: "From opening a room's link, with an empty cache",
    stage: (room) => enter(room, room.token, true),
    prepare: (page, room) => openLink(page, room, "form.join button.primary"),
  },
  speak: {
    title: "From an approval until the caller is heard",
    heardNear: true,
    stage: (room) => enter(room, room.token, false),
    async prepare(page, room) {
      await listen(await loadLibrary(page), room, { name: "Caller" });
      const user = await page.evaluate(async () => {
        window.room.on("news", ({ is }) => is === "you-on-stage" && window.room.speak());
        await window.room.ask();
        return window.room.state.user;
      });
      return () => asHost(room, "POST", `/requests/${user}/approve`);
    },
  },
  language: {
    title: "From a change of language",
    async stage(room) {
      await enter(room, room.token, false);
      await asHost(room, "PUT", "/languages/es");
      await asHost(room, "PUT", "/interpreters/ines", { language: "es" });
      await enter(room, speaker(room.id, "ines").token, true);
    },
    async prepare(page, room) {
      await listen(await loadLibrary(page), room, { name: "Listener" });
      return () => page.evaluate(() => window.room.setLanguage("es"));
    },
  },
  replay: {
    title: "From opening a replay's link, with an empty cache",
    record: true,
    async stage(room) {
      await asHost(room, "PUT", "/recording/agreement");
      await enter(room, room.token, true);
      await sleep(3_000);
      const begins = new Date().toISOString(); // the trim removes the silence before the buzz
      await sleep(10_000);
      await asHost(room, "POST", "/end");
      await asHost(room, "PATCH", "/recording", { access: "link", begins });
      await request(`/v1/rooms/${room.id}/recording`, room.token); // waits until the file is built
    },
    prepare: (page, room) => openLink(page, room, "button.replay-play"),
  },
};

const cards = { near: monitor("listener"), far: monitor("speaker") };

/** time returns the wait of one run in ms, or Infinity if nothing was audible. @param {(typeof scenes)[string]} scene @param {Room} room */
async function time(scene, room) {
  const far = await launch(`${work}/far-chromium`, "speaker", "microphone");
  const page = await far.newPage();
  const act = await scene.prepare(page, room);
  await sleep(2_000); // the page's background requests end
  await waitUntilIdle(Number(SETTLE)).catch(() => console.error("The machine is not idle, so this run is too slow."));
  const began = performance.now();
  const trace = (/** @type {string} */ what, /** @type {string} */ url) => console.error(Math.round(performance.now() - began), what, url.replace(node, ""));
  if (TRACE) page.on("request", (sent) => trace(sent.method(), sent.url())).on("response", (got) => trace(`  ${got.status()}`, got.url()));
  const heard = once(scene.heardNear ? cards.near : cards.far, "audio", { signal: AbortSignal.timeout(patienceMs) }).catch(() => [Infinity]);
  const [[at]] = await Promise.all([heard, act()]);
  await page.evaluate(() => window.room?.close());
  await far.close();
  return at - began;
}

const names = SCENES?.trim().split(/[\s,]+/) ?? Object.keys(scenes);
const unknown = names.filter((name) => !Object.hasOwn(scenes, name));
if (unknown.length > 0) throw new Error(`SCENES: unknown ${unknown.join(", ")}; the scenes are ${Object.keys(scenes).join(", ")}`);
if (!(Number(RTT) > 0 && Number(LOSS) >= 0 && Number(RUNS) >= 1)) throw new Error("RTT, LOSS and RUNS must be numbers");

setPath(`loss=${Number(LOSS) / 100}`, Number(RTT));
console.log(`| Wait for audio | Time | Round trips of ${RTT} ms |\n|---|---|---|`);
for (const name of names) {
  const scene = scenes[name];
  const room = await createRoom({ title: name, record: scene.record ?? false });
  await scene.stage(room);
  const times = [];
  while (times.length < Number(RUNS)) times.push(await time(scene, room));
  console.error(name, times.map(Math.round));
  const median = times.toSorted((a, b) => a - b)[times.length >> 1];
  console.log(`| ${scene.title} | ${(median / 1000).toFixed(2)} s | ${(median / Number(RTT)).toFixed(1)} |`);
  if (times.includes(Infinity)) process.exitCode = 1;
  for (const page of (await near.pages()).slice(1)) await page.close();
}
await near.close();
process.exit();
