// Browsers, rooms and the emulated path, for the scripts that session runs.
import { execFileSync, spawn } from "node:child_process";
import { createHash, X509Certificate } from "node:crypto";
import { appendFileSync, openSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { cpus } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";

const puppeteer = createRequire(new URL("../interop/", import.meta.url))("puppeteer-core");
const secure = process.env.HTTPS === "1";
export const node = `${secure ? "https" : "http"}://192.0.2.1:8080`;
export const [work, chromium, path] = process.argv.slice(2);

/** @param {string} settings emulink's settings in addition to the delay; WAY stands for the direction @param {number} [roundTripMs] */
export function setPath(settings, roundTripMs = 80) {
  for (const way of ["up", "down"]) appendFileSync(`${work}/link`, `${way} delay=${roundTripMs / 2} ${settings.replace("WAY", way)}\n`);
}

/** trustFlag returns the flag that makes the node a secure origin for Chromium. */
function trustFlag() {
  if (!secure) return `--unsafely-treat-insecure-origin-as-secure=${node}`;
  const key = new X509Certificate(readFileSync(`${work}/node.crt`)).publicKey.export({ type: "spki", format: "der" });
  return `--ignore-certificate-errors-spki-list=${createHash("sha256").update(key).digest("base64")}`;
}

/** @param {string} executablePath @param {string} sink @param {string} source @param {string[]} [flags] */
export function launch(executablePath, sink, source, flags = []) {
  const args = ["--no-sandbox", "--disable-background-networking", "--autoplay-policy=no-user-gesture-required", "--use-fake-ui-for-media-stream"];
  return puppeteer.launch({
    executablePath,
    args: [...args, trustFlag(), ...flags],
    pipe: true,
    ignoreDefaultArgs: ["--mute-audio"],
    env: { ...process.env, PULSE_SINK: sink, PULSE_SOURCE: source },
  });
}

/** @param {string} route @param {string} token @param {object} [body] makes the request a POST @param {string} [method] */
export async function request(route, token, body, method = body ? "POST" : "GET") {
  const headers = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) };
  const response = await fetch(node + route, { method, headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${route}: ${response.status} ${await response.text()}`);
  return response;
}

/** @param {import("puppeteer-core").Browser} browser @param {() => void} [prepare] runs in the page before its scripts */
export async function open(browser, prepare) {
  const page = await (await browser.createBrowserContext()).newPage();
  await page.setBypassCSP(true);
  if (prepare) await page.evaluateOnNewDocument(prepare);
  await page.goto(`${node}/v1/door`);
  return page;
}

/**
 * waitUntilIdle returns after a quiet second. Chromium builds its own interface for each new window, which occupies two cores for ten seconds.
 * @param {number} [seconds] how long it waits at most
 */
export async function waitUntilIdle(seconds = 60) {
  const busyMs = () => cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys, 0);
  for (let i = 0; i < seconds; i++) {
    const before = busyMs();
    await sleep(1000);
    if (busyMs() - before < 300) return;
  }
  throw new Error("the machine is not idle");
}

/** createRoom returns a new room's id and its host's token. @param {{title: string, record?: boolean}} settings */
export async function createRoom(settings) {
  const { token } = await (await request("/v1/guests", "", { name: "Host" })).json();
  const { id } = await (await request("/v1/rooms", token, settings)).json();
  return { id, token };
}

/** @param {import("puppeteer-core").Page} page @param {string} id @param {{token?: string, name?: string}} options a user with a token speaks */
export async function join(page, id, options) {
  const connect = async (url, options) => {
    const room = (await import("/client/v1.js")).connect(url, options);
    await room.listen();
    if (!options.token) return;
    await room.api.agree(true);
    await room.speak();
  };
  await page.evaluate(connect, `${node}/r/${id}`, options);
}

/** @param {string} id the room @param {string} name */
export function speaker(id, name) {
  const args = ["token", "--key", `${work}/data/token.key`, "--sub", name, "--name", name, "--room", id, "--role", "speaker"];
  return { token: execFileSync(process.env.ROTUNDA, args, { encoding: "utf8", stdio: "pipe" }).trim() };
}

/** record writes a sink's output to heard.raw, until the returned process is killed. @param {string} sink @param {string[]} channels */
export function record(sink, channels) {
  const format = ["--format=s16le", "--rate=48000", `--channels=${channels.length}`, `--channel-map=${channels}`, "--latency-msec=50"];
  return spawn("parec", ["-d", `${sink}.monitor`, ...format], { stdio: ["ignore", openSync(`${work}/heard.raw`, "w"), "inherit"] });
}
