import assert from "node:assert/strict";
import { test } from "node:test";
import { when } from "../src/text/text.ts";

test("days until a start are calendar days", () => {
  const saturdayEvening = new Date(2026, 11, 26, 20).getTime();
  assert.match(when(new Date(2026, 11, 27, 21).toISOString(), saturdayEvening), /\(tomorrow\)$/);
  assert.match(when(new Date(2026, 11, 28, 9).toISOString(), saturdayEvening), /\(in 2 days\)$/);
});
