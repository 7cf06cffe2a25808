import assert from "node:assert/strict";
import test from "node:test";
import type { Api } from "../src/client/core/api.ts";
import { Problem } from "../src/client/core/problem.ts";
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

/** joinWhileHeld opens a held session, joins as soon as its offer is sent, and returns the requests until the room plays. */
async function joinWhileHeld(refused: "" | "offer" | "start"): Promise<string[]> {
  // The first connection comes up only after its start, so a start that waits for the handshake would never be sent.
  const first = Object.assign(new Connection(), { connectionState: "connecting" });
  const unused = [first];
  Object.assign(globalThis, { RTCPeerConnection: new Proxy(Connection, { construct: () => unused.pop() ?? new Connection() }) });
  const requests: string[] = [];
  let join = (): void => undefined;
  let joining: Promise<void> | undefined = new Promise((resolve) => (join = resolve));
  const api = {
    async offer(...args: Parameters<Api["offer"]>) {
      const held = args[10]?.includes("hold");
      requests.push(held ? "held offer" : "offer");
      joining = void join();
      if (held && refused === "offer") throw new Problem(403, "The room is locked", "forbidden");
      return { answer: "", session: held ? "held" : "ordinary", relays: [] };
    },
    async start(session: string) {
      requests.push(`start ${session}`);
      if (refused === "start") throw new Problem(403, "The session belongs to another user", "not-yours");
      first.connectionState = "connected";
      first.dispatchEvent(new Event("connectionstatechange"));
    },
    hangUp: (session: string) => requests.push(`delete ${session}`),
  } as unknown as Api;
  const states: string[] = [];
  const player = await new Promise<Player>((settled) => {
    const changed = ({ at }: { at: string }) => void (states.push(at) > 1 && settled(made));
    const made: Player = new Player({
      api,
      room: "r",
      route: new Route("https://a.example"),
      pass: () => "",
      joining: () => joining,
      changed,
      blocked: () => undefined,
    });
    made.play(1);
  });
  const result = [...requests];
  assert.deepEqual(states, ["connecting", "up"]);
  player.close();
  return result;
}

test("a held session starts during its handshake, and an ordinary one replaces it at once if the node refuses", { timeout: 5_000 }, async () => {
  assert.deepEqual(await joinWhileHeld(""), ["held offer", "start held"]);
  assert.deepEqual(await joinWhileHeld("offer"), ["held offer", "offer"]);
  assert.deepEqual(await joinWhileHeld("start"), ["held offer", "start held", "delete held", "offer"]);
});
