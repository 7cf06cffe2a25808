import assert from "node:assert/strict";
import { test } from "node:test";
import type { Sighting } from "../src/ui/shared/sighting.ts";
import { isNew } from "../src/ui/shared/sighting.ts";

const before: Sighting = { meaning: "Questions 9", screen: [20, 300], layout: [20, 900] };

test("a control is new when it appears, changes its meaning or moves", () => {
  assert.ok(isNew(undefined, before));
  assert.ok(isNew(before, { ...before, meaning: "Poll 9" }));
  assert.ok(isNew(before, { ...before, screen: [20, 344], layout: [20, 944] }));
  assert.ok(isNew(before, { ...before, screen: [64, 300], layout: [64, 900] }));
});

test("counts, scrolling and small shifts do not delay a tap", () => {
  const harmless: Record<string, Partial<Sighting>> = {
    "a count": { meaning: "Questions 10" },
    "a count in Arabic digits": { meaning: "Questions ١٠" },
    scrolling: { screen: [20, 100] },
    "scrolling under a sticky bar": { layout: [20, 1100] },
    "a small shift": { screen: [20, 308], layout: [20, 908] },
  };
  for (const [name, change] of Object.entries(harmless)) assert.ok(!isNew(before, { ...before, ...change }), name);
});
