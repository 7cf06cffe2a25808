import assert from "node:assert/strict";
import test from "node:test";
import type { Api } from "../src/client/core/api.ts";
import { Route } from "../src/client/core/route.ts";
import { Player } from "../src/client/media/player.ts";

/**
 * A fake connection that connects immediately. Its getStats never settles, like Firefox's when the connection closes
 * during the call.
 */
class Connection extends EventTarget {
  static readonly made: Connection[] = [];
  connectionState = "connected";
  asked = 0;
  constructor() {
    super();
    Connection.made.push(this);
  }
  addTransceiver = () => ({ receiver: { track: null } });
  createOffer = async () => ({ type: "offer", sdp: "" });
  setLocalDescription = async () => undefined;
  setRemoteDescription = async () => undefined;
  close = () => undefined;
  getStats = () => {
    this.asked++;
    return new Promise(() => undefined);
  };
}

test("received() resolves when the connection closes", { timeout: 10_000 }, async () => {
  Object.assign(globalThis, { RTCPeerConnection: Connection });
  const api = { offer: async () => ({ answer: "", session: null, relays: [] }) } as unknown as Api;
  const player = await new Promise<Player>((live) => {
    const made = new Player({
      api,
      room: "r",
      route: new Route("https://a.example"),
      pass: () => "",
      changed: (line) => line.at === "up" && live(made),
      blocked: () => undefined,
    });
    made.play(1);
  });
  const answer = player.received();
  assert.equal(Connection.made[0]?.asked, 1);
  player.close();
  assert.equal(await answer, undefined);
});
