// Two pages speak, and a third listens. See the script session.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { cpus } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

const puppeteer = createRequire(new URL("../interop/", import.meta.url))("puppeteer-core");
const [work, chromium, path] = process.argv.slice(2);
const node = "http://192.0.2.1:8080";
const captures = !!process.env.MIC; // the first speaker uses a sound card, so the filters apply

/** @param {string} settings emulink's settings in addition to the delay; WAY stands for the direction */
function setPath(settings) {
  for (const way of ["up", "down"]) appendFileSync(`${work}/link`, `${way} delay=40 ${settings.replace("WAY", way)}\n`);
}

/** @param {string} executablePath @param {string} sink */
function launch(executablePath, sink) {
  const args = ["--no-sandbox", "--disable-background-networking", "--autoplay-policy=no-user-gesture-required", "--use-fake-ui-for-media-stream"];
  args.push(`--unsafely-treat-insecure-origin-as-secure=${node}`);
  if (sink === "speaker" && !captures) args.push("--disable-audio-output"); // nobody listens there, and playback costs CPU time
  return puppeteer.launch({
    executablePath,
    args,
    pipe: true,
    ignoreDefaultArgs: ["--mute-audio"],
    env: { ...process.env, PULSE_SINK: sink, PULSE_SOURCE: "microphone" },
  });
}

/** @param {string} route @param {string} token @param {object} [body] makes the request a POST */
async function request(route, token, body) {
  const headers = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) };
  const response = await fetch(node + route, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${route}: ${response.status} ${await response.text()}`);
  return response;
}

/** replaceMicrophone runs in a page. The microphone then carries what is connected to `voice`, without the browser's filters. */
function replaceMicrophone() {
  navigator.mediaDevices.getUserMedia = async () => {
    const audio = (window.audio ??= new AudioContext({ sampleRate: 48000, latencyHint: "playback" }));
    const out = new MediaStreamAudioDestinationNode(audio, { channelCount: 1 });
    const idle = new ConstantSourceNode(audio, { offset: 0 });
    (window.voice ??= audio.createGain()).connect(out);
    idle.connect(out);
    idle.start();
    return out.stream;
  };
}

/** @param {import("puppeteer-core").Browser} browser */
async function open(browser, synthetic = true) {
  const page = await (await browser.createBrowserContext()).newPage();
  await page.setBypassCSP(true);
  if (synthetic) await page.evaluateOnNewDocument(replaceMicrophone);
  await page.goto(`${node}/v1/door`);
  return page;
}

/** waitUntilIdle returns after a quiet second. Chromium builds its own interface for each new window, which occupies two cores for ten seconds. */
async function waitUntilIdle() {
  const busyMs = () => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
  for (let i = 0; i < 60; i++) {
    const before = busyMs();
    await sleep(1000);
    if (busyMs() - before < 300) return;
  }
  throw new Error("the machine is not idle");
}

/** @param {import("puppeteer-core").Page} page @param {{token?: string, name?: string}} options a user with a token speaks */
async function join(page, options) {
  const connect = async (url, options) => {
    const room = (await import("/client/v1.js")).connect(url, options);
    await room.listen();
    if (!options.token) return;
    await room.api.agree(true);
    await room.speak();
  };
  await page.evaluate(connect, `${node}/r/${id}`, options);
}

/** @param {string} name */
function speaker(name) {
  const args = ["token", "--key", `${work}/data/token.key`, "--sub", name, "--name", name, "--room", id, "--role", "speaker"];
  return { token: execFileSync(process.env.ROTUNDA, args, { encoding: "utf8", stdio: "pipe" }).trim() };
}

/** load runs in a page, and returns the length of the track in seconds. @param {string} wav in base64 */
async function load(wav) {
  window.track = new AudioBufferSourceNode(window.audio, { buffer: await window.audio.decodeAudioData(Uint8Array.fromBase64(wav).buffer) });
  window.track.connect(window.voice);
  return window.track.buffer.duration;
}

setPath("");
const [far, near] = await Promise.all([launch(`${work}/far-chromium`, "speaker"), launch(chromium, "listener")]);
const [first, second, listener] = await Promise.all([
  open(far, !captures),
  !captures && open(far), // the echo canceller would hear this page
  open(near),
]);
await waitUntilIdle();
const { token } = await (await request("/v1/guests", "", { name: "Host" })).json();
const { id } = await (await request("/v1/rooms", token, { title: "Sound", record: true })).json();
await Promise.all([
  join(first, { token }),
  second && join(second, speaker("guest")),
  join(listener, process.env.STAGE ? speaker("listener") : { name: "Listener" }),
]);
const tracks = Object.entries(captures ? {} : { first, second });
const [seconds] = await Promise.all(tracks.map(([name, page]) => page.evaluate(load, readFileSync(`${work}/${name}.wav`, "base64"))));
setPath(path);
await sleep(4000); // the jitter buffers adapt

const format = ["--format=s16le", "--rate=48000", "--channels=1", "--latency-msec=50"];
const card = spawn("parec", ["-d", "listener.monitor", ...format], { stdio: ["ignore", openSync(`${work}/heard.raw`, "w"), "inherit"] });
const start = Date.now() + 1000;
for (const [, page] of tracks) await page.evaluate((at) => window.track.start(window.audio.currentTime + (at - Date.now()) / 1000), start);
await (captures ? once(spawn("paplay", ["-d", "voice", `${work}/first.wav`]), "exit") : sleep(1000 * seconds));
await sleep(2000);
card.kill();

await request(`/v1/rooms/${id}/end`, token, {});
await Promise.all([far.close(), near.close(), sleep(3000)]); // the recorder writes its last segments
writeFileSync(`${work}/recording.opus`, Buffer.from(await (await request(`/v1/rooms/${id}/recording.opus`, token)).arrayBuffer()));
