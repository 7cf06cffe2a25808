// The signal processing of the noise filter. `make sound` judges it on speech.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { blockSize as block, modelDelay, modelRate, NoiseBlend } from "../src/client/core/noise-blend.ts";
import { Denoiser } from "../src/client/graph/denoiser.ts";
import { frameOf } from "./signal.ts";

const signal = (sample: (i: number) => number) => new Float32Array(modelRate).map((_, i) => sample(i));
const tone = (hertz: number, i: number) => (i < 0 ? 0 : 0.05) * Math.sin((2 * Math.PI * hertz * i) / modelRate);
const decibels = (samples: Float32Array) => 10 * Math.log10(samples.subarray(modelRate / 2).reduce((sum, x) => sum + x * x, 0));
/** error returns how far an output differs from the delayed signal, in dB. */
const error = (output: Float32Array, want: (i: number) => number) => decibels(output.map((x, i) => x - want(i - modelDelay))) - decibels(signal(want));

function blend(input: Float32Array, filtered: Float32Array): Float32Array {
  const [output, blender] = [new Float32Array(input.length), new NoiseBlend()];
  for (let i = 0; i < input.length; i += block) blender.process(input.subarray(i, i + block), filtered.subarray(i, i + block), output.subarray(i, i + block));
  return output;
}

const low = (i: number) => tone(300, i) + tone(5_500, i);
const voice = (i: number) => low(i) + tone(12_000, i);
const modelled = signal((i) => 0.995 * low(i - modelDelay));

test("clean speech passes unchanged", () => assert.ok(error(blend(signal(voice), modelled), voice) < -100));

test("noisy speech loses the noise and keeps its treble", () => {
  const noisy = signal((i) => voice(i) + tone(1_000, i));
  assert.ok(error(blend(noisy, modelled), voice) < -30);
});

test("noise in the top octave lowers what the model leaves there, and not the voice below it", () => {
  const change = (hertz: number) => {
    const [noisy, kept] = [signal((i) => tone(hertz, i) + 4 * tone(3_500, i) + 4 * tone(6_500, i)), signal((i) => tone(hertz, i - modelDelay))];
    return decibels(blend(noisy, kept)) - decibels(kept);
  };
  assert.ok(Math.abs(change(300)) < 0.2);
  assert.ok(change(6_000) < -5 && change(6_000) > -7);
});

test("a broken model does not silence the speaker", () => {
  for (const value of [0, NaN, Infinity]) assert.ok(error(blend(signal(voice), new Float32Array(modelRate).fill(value)), voice) < -100);
});

for (const [chunk, wait] of [
  [block, 640],
  [480, 672],
] as const) {
  test(`the real model removes hiss, and has the least delay for chunks of ${chunk} samples`, async () => {
    const denoiser = new Denoiser(Uint8Array.from(readFileSync("dist/client/v1-noise.wasm")).buffer, () => undefined);
    while (!denoiser.started()) await setImmediate();
    denoiser.controls.filter = true;
    const hiss = frameOf({ noise: -35 }, 0, 50 * modelRate);
    const filtered = hiss.slice();
    for (let i = 0; i < filtered.length; i += chunk) denoiser.process(filtered.subarray(i, i + chunk));
    assert.ok(decibels(filtered) < decibels(hiss) - 20);
    const correlation = (lag: number) => filtered.subarray(modelRate / 2).reduce((sum, x, i) => sum + x * hiss[modelRate / 2 + i - wait - lag]!, 0);
    for (const off of [-block, -32, -2, 2, 32, block]) assert.ok(correlation(modelDelay) > correlation(modelDelay + off), `the delay is off by ${off}`);
  });

  test(`chunks of ${chunk} samples pass without delay, and the model fades in without a click and out only in a pause`, async () => {
    let delayed = false;
    const denoiser = new Denoiser(Uint8Array.from(readFileSync("dist/client/v1-noise.wasm")).buffer, (report) => (delayed = report.delayed));
    while (!denoiser.started()) await setImmediate();
    const run = (input: Float32Array) => {
      const output = input.slice();
      for (let i = 0; i < output.length; i += chunk) denoiser.process(output.subarray(i, i + chunk));
      return output;
    };
    const input = signal((i) => tone(200, i)).subarray(0, 19_200);
    assert.deepEqual(run(input), input);
    denoiser.controls.filter = true;
    assert.ok(run(input).every((x, i, all) => i === 0 || Math.abs(x - all[i - 1]!) < 0.003));
    denoiser.controls.filter = false;
    run(input);
    assert.ok(delayed);
    run(input.map((x) => x / 100));
    assert.ok(!delayed);
    assert.deepEqual(run(input), input);
  });
}
