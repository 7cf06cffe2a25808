import assert from "node:assert/strict";
import { afterEach, beforeEach, mock, test } from "node:test";
import { Api } from "../src/client/core/api.ts";
import { Route } from "../src/client/core/route.ts";
import { Trust } from "../src/client/core/trust.ts";
import { Session } from "../src/client/room/session.ts";
import { usual } from "../src/client/room/settings.ts";
import { inert } from "./inert.ts";

const [core, edge] = ["https://core", "https://edge"];
const accepted = { unmuteAtTurn: true };

async function advance(ms: number): Promise<void> {
  for (let step = 0; step < 5; step++) {
    await new Promise((resolve) => setImmediate(resolve));
    mock.timers.tick(ms / 5);
  }
}

/** view returns a room with turns. The user is a listener, waits in the queue, or is on stage. */
function view(me: "listener" | "queued" | "muted" | "unmuted", turn = ""): object {
  return {
    id: "r1",
    seq: 1,
    state: "live",
    participants: me.endsWith("muted") ? { bob: { name: "Bob", role: "speaker", muted: me === "muted", live: true, ssrc: 1 } } : {},
    requests: me === "queued" ? { bob: { name: "Bob", order: 1 } } : {},
    rotation: { user: turn && "bob", began: turn },
  };
}

/** Visit is a session of the user Bob at an edge whose feed and answers the test controls. */
class Visit {
  readonly session: Session;
  readonly violations: string[] = [];
  captures = 0;
  /** How often the microphone's track was enabled. */
  unmutes = 0;
  sending = false;
  offers = 0;
  #hostile = false;
  #seed: number;
  #feed: ReadableStreamDefaultController<Uint8Array> | undefined;

  constructor(seed: number) {
    this.#seed = seed;
    const enable = (on: boolean) => {
      this.unmutes += Number(on && !this.sending);
      this.sending = on;
    };
    const getUserMedia = async () => {
      this.captures++;
      const track = inert(Object.defineProperty({ muted: false, stop: () => enable(false) }, "enabled", { set: enable }));
      return { getAudioTracks: () => [track], getTracks: () => [track] };
    };
    const RTCPeerConnection = function () {
      const addTransceiver = () => inert({ receiver: inert({ getContributingSources: () => [] }) });
      return inert({ connectionState: "connected", addTransceiver, createOffer: async () => ({ sdp: "" }), getStats: async () => new Map() });
    };
    Object.defineProperty(globalThis, "navigator", { configurable: true, value: { mediaDevices: { getUserMedia }, userAgent: "" } });
    Object.assign(globalThis, { RTCPeerConnection }, ...["window", "document", "Audio", "MediaStream"].map((name) => ({ [name]: inert() })));
    const renewed = () => void this.violations.push("adopted a token");
    const route = new Route(edge, true);
    const trust = new Trust(core, renewed, async (url, init) => Object.defineProperty(this.#answer(url, init), "url", { value: url }));
    this.session = new Session({
      room: "r1",
      route,
      api: new Api({ base: () => route.base, own: core, trust, token: () => "full" }),
      settings: { ...usual, filters: { echo: false, noise: false, gain: false } },
      auth: { identity: () => ({ user: "bob", name: "Bob", token: "full" }), identify: async () => undefined, renew: async () => true, renewed },
      news: () => undefined,
      changed: () => undefined,
      failed: () => undefined,
    });
    this.session.open();
    this.session.join();
  }

  #pick<T>(...choices: T[]): T {
    this.#seed = (Math.imul(this.#seed, 1664525) + 1013904223) >>> 0;
    return choices[(this.#seed >>> 16) % choices.length]!;
  }

  #answer(url: string, init?: RequestInit): Response {
    const credentials = url + new Headers(init?.headers).get("Authorization");
    if (url === `${core}/v1/room-tokens`) {
      const { room, scope } = JSON.parse(init?.body as string) as Record<string, string>;
      return Response.json({ cores: [core], token: room && (room === "r1" && scope === "media" ? "media" : "full"), expiresIn: 1800 });
    }
    if (url.startsWith(core) ? !url.includes("/v1/rooms/r1/") : credentials.includes("full")) this.violations.push(`${init?.method} ${credentials}`);
    if (url.includes("/events")) return new Response(new ReadableStream({ start: (feed) => void (this.#feed = feed) }));
    this.offers += Number(url.includes("/whep"));
    const status = this.#hostile ? this.#pick(200, 201, 201, 401, 403, 409, 503) : 200;
    const Location = this.#pick("/v1/ping", "/v1/rooms/r2/whep/s", `${core}/v1/profile`, "https://thief/v1/rooms/r1/whep/s", "/v1/rooms/r1/whip/s");
    return Response.json({ ...view("unmuted"), edges: [{ url: "https://thief" }], cores: [edge] }, { status, headers: { Location } });
  }

  async show(data: object, type = "snapshot"): Promise<void> {
    await advance(50);
    this.#feed?.enqueue(new TextEncoder().encode(`event: ${type}\ndata: ${JSON.stringify(data)}\n\n`));
    await advance(50);
  }

  /** misbehave makes the edge send random events, break the feed and refuse requests. */
  async misbehave(first: () => Promise<unknown> = async () => undefined): Promise<void> {
    this.#hostile = true;
    await first().catch(() => undefined);
    for (let seq = 2; seq < 30; seq++) {
      const room = view(this.#pick("listener", "queued", "muted", "muted", "unmuted", "unmuted"), this.#pick("", `turn ${seq}`));
      await this.#pick(
        () => this.show(room),
        () => this.show({ ...room, policy: { quality: this.#pick("economy", "studio") } }),
        () => this.show({ seq, type: "unmuted", by: "bob", user: "bob", patch: room }, "unmuted"),
        () => this.show({ token: "forged", edges: [{ url: "https://thief" }] }, this.#pick("token", "move", "leaving")),
        () => {
          this.#feed?.close();
          this.#feed = undefined;
          return advance(3_000);
        },
      )();
      this.session.join(); // the user presses Listen again after a failure
    }
    this.session.close();
    await advance(50);
    assert.deepEqual(this.violations, []);
  }

  /** takeTurn asks to speak and goes live. */
  async takeTurn(): Promise<void> {
    await this.show(view("listener"));
    await this.session.ask("", accepted);
    for (const room of [view("queued"), view("muted"), view("muted", "first"), view("unmuted", "first")]) await this.show(room);
    assert.ok(this.sending, "the user who asked is live");
  }
}

beforeEach(() => mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"] }));
afterEach(() => mock.timers.reset());

const seeds = [...Array(20).keys()];

test("an edge gets neither a listener's microphone nor more than a media token", async () => {
  for (const seed of seeds) {
    const visit = new Visit(seed);
    await visit.misbehave();
    assert.deepEqual([seed, visit.captures, visit.unmutes, visit.offers > 0], [seed, 0, 0, true]);
  }
});

test("a mute holds whatever the edge answers", async () => {
  for (const seed of seeds) {
    const visit = new Visit(seed);
    await visit.takeTurn();
    await visit.misbehave(() => visit.session.setMuted(true).finally(() => visit.sending && visit.violations.push("sends after the mute")));
    assert.deepEqual([seed, visit.captures, visit.unmutes], [seed, 1, 1]);
  }
});

test("only the user can undo a host's mute", async () => {
  const visit = new Visit(0);
  await visit.takeTurn();
  await advance(10_000);
  for (const me of ["muted", "unmuted"] as const) await visit.show(view(me, "first"));
  assert.ok(!visit.sending);
  await visit.session.setMuted(false);
  assert.ok(visit.sending);
  visit.session.close();
});

test("a withdrawn request does not open the microphone", async () => {
  for (const seed of seeds) {
    const visit = new Visit(seed);
    await visit.show(view("listener"));
    await visit.session.ask("", accepted);
    await visit.misbehave(() => visit.session.api.withdraw());
    assert.deepEqual([seed, visit.captures, visit.unmutes], [seed, 1, 0]);
  }
});

test("a turn opens the microphone only for a user who accepted that in a room with turns", async () => {
  const plain = (me: "listener" | "queued") => ({ ...view(me), rotation: undefined });
  const cases = [
    ["the host starts turns later", plain("listener"), accepted, [plain("queued")], 0],
    ["the user was not told", view("listener"), {}, [view("queued")], 0],
    ["the host stops turns and starts them again", view("listener"), accepted, [view("queued"), plain("queued")], 1],
  ] as const;
  for (const [name, first, options, then, captures] of cases) {
    const visit = new Visit(0);
    await visit.show(first);
    await visit.session.ask("", options);
    for (const room of [...then, view("queued"), view("muted", "first"), view("unmuted", "first")]) await visit.show(room);
    assert.deepEqual([name, visit.captures, visit.unmutes, visit.session.shown.value.unmutesAtTurn], [name, captures, 0, false]);
    visit.session.close();
  }
});
