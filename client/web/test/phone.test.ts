import assert from "node:assert/strict";
import test from "node:test";
import { holdCallMode, ownAudioSession } from "../src/client/media/call-mode.ts";
import { replayFormats } from "../src/client/media/replay-formats.ts";

function install(navigator: object, plays: (type: string) => boolean = () => true): void {
  Object.defineProperty(globalThis, "navigator", { configurable: true, value: navigator });
  Object.assign(globalThis, { document: { createElement: () => ({ canPlayType: (type: string) => (plays(type) ? "maybe" : "") }) } });
}

test("the library never sets a type that would end an app's own capture", () => {
  const types = ["auto"];
  install({ audioSession: Object.defineProperty({}, "type", { get: () => types.at(-1), set: types.push.bind(types) }) });
  holdCallMode()();
  assert.deepEqual(types, ["auto", "play-and-record", "auto"]);
});

test("in the page, call mode ends with the last capture, and then allows a new one", (t) => {
  ownAudioSession();
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const audioSession = { type: "auto" };
  install({ audioSession });
  const [room, soundCheck] = [holdCallMode(), holdCallMode()];
  soundCheck();
  assert.equal(audioSession.type, "play-and-record");
  room();
  assert.equal(audioSession.type, "playback");
  const again = holdCallMode();
  t.mock.timers.tick(1_000);
  assert.equal(audioSession.type, "play-and-record");
  again();
  t.mock.timers.tick(1_000);
  assert.equal(audioSession.type, "auto");

  audioSession.type = "play-and-record"; // the embedding app manages the session
  holdCallMode()();
  assert.equal(audioSession.type, "play-and-record");
});

test("Apple's engine plays a replay from a file in which it seeks exactly, and does not wait for an encoding", () => {
  install({ vendor: "Apple Computer, Inc." }, (type) => type !== "audio/mp4; codecs=opus");
  assert.deepEqual(replayFormats(true), ["mp3", "m4a", "opus"]);
  assert.deepEqual(replayFormats(false), ["m4a", "opus", "mp3"]);
  install({ vendor: "Apple Computer, Inc." }, (type) => type === "audio/mpeg");
  assert.deepEqual(replayFormats(false), ["mp3"]);
  install({ vendor: "Google Inc." });
  assert.deepEqual(replayFormats(true), ["opus", "m4a", "mp3"]);
});
