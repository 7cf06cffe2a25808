import assert from "node:assert/strict";
import { test } from "node:test";
import { destinationOf, transferOf } from "../src/client/core/account.ts";
import { judge } from "../src/client/core/sound-check.ts";
import { inWebView } from "../src/client/media/platform.ts";

const rate = 48_000;

/** speech returns five seconds of syllables with the given peak, between pauses with a quiet room's noise. The converter clips at 1. */
function speech(peak: number): Float32Array {
  return Float32Array.from({ length: 5 * rate }, (_, i) => {
    const t = i / rate;
    const syllable = t > 1 && t < 4 ? Math.max(0, Math.sin(2 * Math.PI * 3 * t)) : 0;
    return Math.max(-1, Math.min(1, peak * syllable * Math.sin(2 * Math.PI * 150 * t) + 0.0005 * Math.sin(i * i)));
  });
}

test("a sound check judges the level of the speech", () => {
  assert.deepEqual(
    [0, 0.01, 0.05, 0.9, 1.5].map((peak) => judge(speech(peak), rate)),
    ["silent", "quiet", "good", "good", "clipping"],
  );
  assert.equal(judge(new Float32Array(0), rate), "silent");
});

test("a tap on the microphone does not change the verdict", () => {
  assert.equal(judge(speech(0).fill(1, 4_000, 5_000), rate), "silent");
  assert.equal(judge(speech(0.3).fill(1, 4_000, 5_000), rate), "good");
});

test("inWebView distinguishes web views from browsers", () => {
  Object.defineProperty(globalThis, "navigator", { value: {}, configurable: true });
  const iPhone = "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko)";
  const android = (model: string) => `Mozilla/5.0 (Linux; Android 14; ${model}) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/126.0.0.0 Mobile Safari/537.36`;
  assert.deepEqual([`${iPhone} Mobile/15E148`, `${iPhone} Mobile/15E148 Safari/604.1 Line/14.9.0`, android("Pixel 8; wv")].map(inWebView), [true, true, true]);
  assert.deepEqual([`${iPhone} Version/17.5 Mobile/15E148 Safari/604.1`, android("K")].map(inWebView), [false, false]);
});

test("a transfer link can lead to a room", () => {
  const hash = "#a.b.c&room=pv-k3v9&key=K_1&speak=S-2";
  assert.deepEqual([transferOf(hash), destinationOf(hash)], ["a.b.c", "/r/pv-k3v9#key=K_1&speak=S-2"]);
  assert.deepEqual(["#a.b.c", "#a.b.c&room=k3v9).", "#a.b.c&room=//example.org"].map(destinationOf), ["/", "/r/k3v9", "/"]);
});
