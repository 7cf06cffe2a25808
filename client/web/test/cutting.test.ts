import assert from "node:assert/strict";
import { test } from "node:test";
import { previewStep, zoomTo } from "../src/client/core/cutting.ts";

test("a passage of an hour's recording fills half of the zoomed timeline", () => {
  assert.deepEqual(zoomTo({ from: 1800, until: 1820 }, 3600), { from: 1790, until: 1830 });
  assert.deepEqual(zoomTo({ from: 1, until: 2 }, 3600), { from: 0, until: 7 });
  assert.deepEqual(zoomTo({ from: 0, until: 3600 }, 3600), { from: 0, until: 3600 });
});

test("a preview plays the joint of a cut, and ends if the user seeks elsewhere", () => {
  const steps = [5, 17, 20, 30.9, 33, 34.1, 50].map((position) => previewStep({ from: 20, until: 31 }, position));
  assert.deepEqual(steps, ["end", "play", "skip", "play", "play", "pause", "end"]);
});
