// One page speaks through a sound card, while a second speaker and a listener receive it. See the script session.
// heard.raw has three channels: the microphone, the second speaker's output and the listener's output.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium, createRoom, join, launch, open, path, record, setPath, speaker, waitUntilIdle, work } from "./shared.mjs";

/** keepPeers runs in a page, and collects its connections in `peers`. */
function keepPeers() {
  window.peers = [];
  window.RTCPeerConnection = class extends RTCPeerConnection {
    /** @param {RTCConfiguration} configuration */
    constructor(configuration) {
      super(configuration);
      window.peers.push(this);
    }
  };
}

/** statistics runs in a page, and returns the reports that describe delays. */
async function statistics() {
  const reports = await Promise.all(window.peers.map((peer) => peer.getStats()));
  return reports.flatMap((report) => [...report.values()]).filter(({ type }) => ["inbound-rtp", "outbound-rtp", "media-playout"].includes(type));
}

setPath(path);
const browsers = await Promise.all([
  launch(`${work}/far-chromium`, "speaker", "microphone"),
  launch(chromium, "stage", "silence"),
  launch(chromium, "listener", "silence"),
]);
const pages = await Promise.all(browsers.map((browser) => open(browser, keepPeers)));
await waitUntilIdle();
const { id, token } = await createRoom({ title: "Delay" });
// The second speaker does without the model, because three browsers share this machine.
const users = [{ token }, { ...speaker(id, "guest"), noiseSuppression: "browser" }, { name: "Listener" }];
await Promise.all(pages.map((page, i) => join(page, id, users[i])));
await sleep(2000); // the page loads its filter

const card = record("card", ["aux0", "aux1", "aux2"]);
const start = performance.now();
const player = spawn("paplay", ["-d", "voice", `${work}/first.wav`]);
const played = once(player, "exit");
const samples = [];
while (player.exitCode === null) {
  samples.push({ seconds: (performance.now() - start) / 1000, pages: await Promise.all(pages.map((page) => page.evaluate(statistics))) });
  await Promise.race([played, sleep(2000)]);
}
card.kill();
writeFileSync(`${work}/statistics.json`, JSON.stringify(samples));
await Promise.all(browsers.map((browser) => browser.close()));
