import assert from "node:assert/strict";
import { test } from "node:test";
import { OutageGate } from "../src/client/room/outage-gate.ts";

test("requests wait until their node answers a probe, they are aborted, or the outage ends", async (t) => {
  const sockets = new Set<Socket>();
  class Socket extends EventTarget {
    readonly url: string;
    constructor(url: string) {
      super();
      this.url = url;
      sockets.add(this);
    }
    close(): void {
      sockets.delete(this);
      this.dispatchEvent(new Event("error"));
    }
  }
  Object.assign(globalThis, { WebSocket: Socket, addEventListener: () => undefined });
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const gate = new OutageGate();
  const request = new AbortController();
  const passed: string[] = [];
  for (const path of ["a/1", "a/2", "b/1"]) void gate.wait(`https://${path}`, path === "a/2" ? request.signal : null).then(() => passed.push(path));
  const want = async (paths: string[], probed: string[]) => {
    await new Promise((resolve) => setImmediate(resolve));
    assert.deepEqual([passed, [...sockets].map(({ url }) => url)], [paths, probed.map((node) => `wss://${node}/v1/ping`)]);
  };
  for (let i = 0; i < 10; i++) {
    t.mock.timers.tick(5_000);
    await want([], ["a", "b"]);
  }
  request.abort();
  await want(["a/2"], ["a", "b"]);
  [...sockets][0]!.dispatchEvent(new Event("error"));
  await want(["a/2", "a/1"], ["b"]);
  gate.open();
  await want(["a/2", "a/1", "b/1"], []);
});
