import assert from "node:assert/strict";
import { test } from "node:test";
import { openSink } from "../src/client/media/frame-sink.ts";

test("a sink adds no buffer to a source that closed before its event was delivered", (t) => {
  const sources: Source[] = [];
  class Source extends EventTarget {
    static isTypeSupported = () => true;
    readyState = "closed";
    addSourceBuffer = t.mock.fn(() => Object.assign(new EventTarget(), { appendBuffer: () => undefined }));
  }
  Object.assign(globalThis, { MediaSource: Source });
  t.mock.method(URL, "createObjectURL", (source: Source) => `blob:${sources.push(source)}`);
  for (const [readyState, buffers] of Object.entries({ open: 1, closed: 0 })) {
    const element = Object.assign(new EventTarget(), { play: () => Promise.resolve() }) as unknown as HTMLAudioElement;
    openSink(element, new AbortController().signal, () => undefined);
    const source = Object.assign(sources.at(-1)!, { readyState });
    source.dispatchEvent(new Event("sourceopen"));
    assert.equal(source.addSourceBuffer.mock.callCount(), buffers, readyState);
  }
});

test("a pause while the next file starts does not end playback, and a failure does", async (t) => {
  Object.assign(globalThis, { MediaSource: undefined });
  for (const [name, ends] of Object.entries({ AbortError: 0, NotSupportedError: 1 })) {
    const results = [() => Promise.resolve(), () => Promise.reject(new DOMException("", name))];
    const element = Object.assign(new EventTarget(), { play: () => results.shift()!() }) as unknown as HTMLAudioElement;
    const finished = t.mock.fn();
    const sink = openSink(element, new AbortController().signal, finished);
    for (const start of [0, 400]) sink.write(Array.from({ length: 20 }, (_, i) => ({ time: start + 20 * i, payload: Uint8Array.of(0xf8, 0xff, 0xfe) })));
    element.dispatchEvent(new Event("ended"));
    await new Promise(setImmediate);
    assert.deepEqual([results.length, finished.mock.callCount()], [0, ends], name);
  }
});
