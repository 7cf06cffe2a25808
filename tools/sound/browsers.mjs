// Two pages speak, and a third listens. See the script session.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium, createRoom, join, launch, open, path, record, request, setPath, speaker, waitUntilIdle, work } from "./shared.mjs";

const captures = !!process.env.MIC; // the first speaker uses a sound card, so the filters apply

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

/** load runs in a page, and returns the length of the track in seconds. @param {string} wav in base64 */
async function load(wav) {
  window.track = new AudioBufferSourceNode(window.audio, { buffer: await window.audio.decodeAudioData(Uint8Array.fromBase64(wav).buffer) });
  window.track.connect(window.voice);
  return window.track.buffer.duration;
}

setPath("");
const flags = captures ? [] : ["--disable-audio-output"]; // nobody listens there, and playback costs CPU time
const [far, near] = await Promise.all([launch(`${work}/far-chromium`, "speaker", "microphone", flags), launch(chromium, "listener", "microphone")]);
const [first, second, listener] = await Promise.all([
  open(far, captures ? undefined : replaceMicrophone),
  !captures && open(far, replaceMicrophone), // the echo canceller would hear this page
  open(near, replaceMicrophone),
]);
await waitUntilIdle();
const { id, token } = await createRoom({ title: "Sound", record: true });
await Promise.all([
  join(first, id, { token }),
  second && join(second, id, speaker(id, "guest")),
  join(listener, id, process.env.STAGE ? speaker(id, "listener") : { name: "Listener" }),
]);
const tracks = Object.entries(captures ? {} : { first, second });
const [seconds] = await Promise.all(tracks.map(([name, page]) => page.evaluate(load, readFileSync(`${work}/${name}.wav`, "base64"))));
setPath(path);
await sleep(4000); // the jitter buffers adapt

const card = record("listener", ["mono"]);
const start = Date.now() + 1000;
for (const [, page] of tracks) await page.evaluate((at) => window.track.start(window.audio.currentTime + (at - Date.now()) / 1000), start);
await (captures ? once(spawn("paplay", ["-d", "voice", `${work}/first.wav`]), "exit") : sleep(1000 * seconds));
await sleep(2000);
card.kill();

await request(`/v1/rooms/${id}/end`, token, {});
await Promise.all([far.close(), near.close(), sleep(3000)]); // the recorder writes its last segments
writeFileSync(`${work}/recording.opus`, Buffer.from(await (await request(`/v1/rooms/${id}/recording.opus`, token)).arrayBuffer()));
