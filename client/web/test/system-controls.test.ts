import assert from "node:assert/strict";
import test from "node:test";
import { Store } from "../src/client/core/store.ts";
import type { Session } from "../src/client/room/session.ts";
import { initialState } from "../src/client/room/session-state.ts";
import type { Settings } from "../src/client/room/settings.ts";
import { attachMediaSession } from "../src/client/room/system-controls.ts";

const link = "https://example.org/r/wq7w8h1mbrph";

/** attach attaches a fake session to a fake Media Session API. artwork returns the pictures that the browser would download. */
function attach(waits: boolean) {
  const mediaSession = { metadata: null as MediaMetadata | null };
  Object.defineProperty(globalThis, "navigator", { configurable: true, value: { mediaSession } });
  Object.assign(globalThis, {
    MediaMetadata: function (init: MediaMetadataInit) {
      return init;
    },
  });
  const shown = new Store(initialState({} as Settings));
  attachMediaSession({ shown, waits } as Session, { link }, assert.ifError);
  return { shown, artwork: () => mediaSession.metadata?.artwork.map((image) => image.src) };
}

test("the room's picture is requested only after the audio has connected, and stays during a reconnection", () => {
  const { shown, artwork } = attach(false);
  shown.set({ joined: true });
  assert.deepEqual(artwork(), []);
  shown.set({ sound: { at: "connecting", attempt: 0 } });
  assert.deepEqual(artwork(), []);
  shown.set({ sound: { at: "up" } });
  assert.deepEqual(artwork(), [`${link}/card.png`]);
  shown.set({ sound: { at: "connecting", attempt: 1 } });
  assert.deepEqual(artwork(), [`${link}/card.png`]);
});

test("a listener who waits for a scheduled room gets its picture at once", () => {
  const { shown, artwork } = attach(true);
  assert.equal(artwork(), undefined);
  shown.set({ joined: true });
  assert.deepEqual(artwork(), [`${link}/card.png`]);
});
