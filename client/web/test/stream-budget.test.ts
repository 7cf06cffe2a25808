import assert from "node:assert/strict";
import { test } from "node:test";
import { budgetStream } from "../src/client/room/stream-budget.ts";

for (const [nextHopProtocol, want] of [
  ["http/1.1", { feeds: 4, all: 4 }],
  ["h2", { feeds: 7, all: 14 }],
] as const) {
  test(`seven tabs with captions keep ${want.all} streams open over ${nextHopProtocol}`, async (t) => {
    const held = new Set<{ name: string }>();
    const request = async (name: string, _: object, hold: () => unknown) => {
      const lock = { name };
      held.add(lock);
      await hold();
      held.delete(lock);
    };
    Object.defineProperty(globalThis, "navigator", { configurable: true, value: { locks: { request, query: async () => ({ held: [...held] }) } } });
    t.mock.method(performance, "getEntriesByType", () => [{ name: "https://a/v1/edges", nextHopProtocol }]);
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const streams = Array.from({ length: 14 }, (_, i) => ({ kind: i % 2 ? ("" as const) : ("feed" as const), stream: new AbortController() }));
    for (const { kind, stream } of streams) {
      void budgetStream({ url: "https://a/v1/rooms/r" } as Response, kind, 4, stream.signal, () => stream.abort());
      t.mock.timers.tick(500);
      await new Promise((resolve) => setImmediate(resolve));
    }
    const open = streams.filter(({ stream }) => !stream.signal.aborted);
    assert.deepEqual({ feeds: open.filter(({ kind }) => kind).length, all: open.length }, want);
  });
}
