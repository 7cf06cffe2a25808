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
