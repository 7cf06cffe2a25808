import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { describe, test } from "node:test";
import type { Fetch } from "../src/client/core/api.ts";
import { Api } from "../src/client/core/api.ts";
import { newsOf } from "../src/client/core/news.ts";
import { Problem } from "../src/client/core/problem.ts";
import { Route } from "../src/client/core/route.ts";
import { asView } from "../src/client/core/view.ts";
import { Writes } from "../src/client/core/writes.ts";
import { Microphone } from "../src/client/media/microphone.ts";
import { feed } from "../src/client/room/feed.ts";
import { Nodes } from "../src/client/room/nodes.ts";
import { Reconnector } from "../src/client/room/reconnector.ts";
import { usual } from "../src/client/room/settings.ts";

const settled = () => new Promise((resolve) => setImmediate(resolve));
const problem = (status: number, type: string, more = {}) => Response.json({ type: `urn:rotunda:problem:${type}`, ...more }, { status });
const apiOf = (fetch: Fetch, route = new Route("http://a")) => new Api({ base: () => route.base, token: () => undefined, fetch });

/** virtualTime mocks the timers, and returns a function that advances them. */
function virtualTime(t: TestContext): (ms: number) => Promise<void> {
  t.mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
  return async (ms) => {
    await settled();
    for (let passed = 0; passed < ms; passed += 100) {
      t.mock.timers.tick(100);
      await settled();
    }
  };
}

describe("a microphone", () => {
  /** Peer is a connection that comes up at once. */
  class Peer extends EventTarget {
    static last: Peer;
    connectionState = "connected";
    constructor() {
      super();
      Peer.last = this;
    }
    addTransceiver = () => ({ sender: {} });
    createOffer = async () => ({ sdp: "" });
    setLocalDescription = async () => undefined;
    setRemoteDescription = async () => undefined;
    close = () => undefined;
    fail(): void {
      this.connectionState = "failed";
      this.dispatchEvent(new Event("connectionstatechange"));
    }
  }
  Object.assign(globalThis, { RTCPeerConnection: Peer });
  const named = (name?: string) => new Response("", { status: 201, headers: { Location: "/s", ...(name && { "Rotunda-Session": name }) } });

  /** connect starts a microphone whose offers get the given responses in turn. */
  function connect(t: TestContext, responses: Array<Response | Error>) {
    const seen = { replaces: [] as Array<string | null>, line: "", error: undefined as unknown };
    const api = apiOf(async (url, init) => {
      if (init?.method === "DELETE") return new Response();
      seen.replaces.push(new URL(url).searchParams.get("replaces"));
      const response = responses.shift()!;
      return response instanceof Error ? Promise.reject(response) : response;
    });
    const ignore = () => undefined;
    const microphone = new Microphone({
      api,
      room: "k3",
      route: new Route("http://a"),
      sound: usual,
      changed: ({ at }, error) => Object.assign(seen, { line: at, error }),
      captured: ignore,
      unplugged: ignore,
      stalled: ignore,
      interrupted: ignore,
    });
    t.after(() => microphone.close());
    microphone.connect();
    return { microphone, seen };
  }

  test("names its last session in each later connection, also after one without a name", async (t) => {
    const advance = virtualTime(t);
    const { microphone, seen } = connect(t, [named("x.1"), named(), named("x.2"), named("x.2")]);
    await advance(100);
    microphone.move();
    await advance(5_000);
    Peer.last.fail();
    await advance(1_000);
    microphone.move();
    await advance(100);
    assert.deepEqual(seen.replaces, [null, "x.1", "x.1", "x.2"]);
    assert.equal(seen.line, "up");
  });

  for (const failed of [[], [new TypeError("unreachable")]]) {
    test(`stops when a move is refused after ${failed.length} failed attempts`, async (t) => {
      const advance = virtualTime(t);
      const { microphone, seen } = connect(t, [named("x.1"), ...failed, problem(409, "replaced")]);
      await advance(100);
      microphone.move();
      await advance(30_000);
      assert.equal(seen.replaces.length, 2 + failed.length);
      assert.equal(seen.line, "refused");
      assert.ok(seen.error instanceof Problem && seen.error.slug === "replaced");
    });
  }
});

describe("reading one's own writes", () => {
  const after = (init?: RequestInit) => new Headers(init?.headers).get("Rotunda-After");

  test("reads of a room carry the highest ETag of the writes to it", async () => {
    const tags = ['"50"', '"17-gzip"', '"9"', '"60"', '"60"', '"60"', '"60"'];
    const sent: Array<string | null> = [];
    const api = apiOf(async (_, init) => (sent.push(after(init)), Response.json({}, { headers: { ETag: tags.shift()! } })));
    await api.room("k3");
    await api.of("k3").mute("ada");
    await api.of("k3").mute("bob");
    await api.room("k3");
    await api.events("k3", "", new AbortController().signal);
    await api.room("k4");
    await api.door();
    assert.deepEqual(sent, [null, null, null, '"17"', '"17"', null, null]);
  });

  test("creating a room is a write, which other instances can share", async () => {
    const writes = new Writes();
    const fetch = async () => Response.json({}, { status: 201, headers: { Location: "/v1/rooms/k3", ETag: 'W/"2"' } });
    await new Api({ base: () => "", token: () => undefined, fetch, writes }).request("POST", "/v1/rooms", {});
    assert.equal(writes.after("k3"), '"2"');
  });

  test("other tags and the least recently written rooms are not kept", () => {
    const writes = new Writes();
    for (const tag of [null, '"5f0c"', '"0"', ""]) writes.record("other", tag);
    assert.equal(writes.after("other"), undefined);
    for (let i = 0; i < 100; i++) for (const room of ["busy", `r${i}`]) writes.record(room, '"1"');
    assert.deepEqual(
      ["r0", "r99", "busy"].map((room) => writes.after(room)),
      [undefined, '"1"', '"1"'],
    );
  });
});

describe("finding other nodes", () => {
  function watch(t: TestContext, route: Route) {
    t.mock.method(Math, "random", () => 0);
    const node = { lists: 0, edges: [] as object[] };
    const nodes = new Nodes(
      apiOf(async (url) => (url.includes("edges") && node.lists++, Response.json({ edges: node.edges }))),
      "k3",
      route,
    );
    nodes.keepWarm();
    return { node, nodes };
  }

  test("the list is refreshed with backoff until it has another node", async (t) => {
    const advance = virtualTime(t);
    const route = new Route("http://a");
    const { node } = watch(t, route);
    for (const [i, delay] of [1_000, 2_000, 4_000].entries()) {
      await advance(delay - 100);
      assert.equal(node.lists, i);
      if (i === 2) node.edges = [{ url: "http://b" }];
      await advance(100);
      assert.equal(node.lists, i + 1);
    }
    assert.deepEqual(route.others, ["http://b"]);
    await advance(28_000);
    assert.equal(node.lists, 3);
  });

  test("a pinned or stopped client does not look for one", async (t) => {
    const advance = virtualTime(t);
    const [pinned, stopped] = [watch(t, new Route("http://a", true)), watch(t, new Route("http://a"))];
    stopped.nodes.stop();
    await advance(10_000);
    assert.deepEqual([pinned.node.lists, stopped.node.lists], [0, 0]);
  });

  /** redirected opens a feed at a node that redirects to the given nodes, which respond after the given delays. */
  function redirected(t: TestContext, delays: Record<string, number>) {
    const route = new Route("http://a");
    const fetch: Fetch = (url, init) =>
      new Promise((resolve, reject) => {
        const delay = delays[new URL(url).origin];
        if (delay === undefined) return resolve(problem(503, "elsewhere", { edges: Object.keys(delays).map((base) => ({ url: base })) }));
        setTimeout(() => resolve(new Response(new ReadableStream())), delay);
        init?.signal?.addEventListener("abort", () => reject(init.signal?.reason));
      });
    const ignore = () => undefined;
    const reconnector = new Reconnector({ route, changed: ignore, attempt: feed({ api: apiOf(fetch, route), room: "k3", show: ignore, move: ignore }) });
    t.after(() => reconnector.stop());
    reconnector.start();
    return () => `${reconnector.line.at} at ${route.base}`;
  }

  test("a redirect to a node that does not respond continues at the next one", async (t) => {
    const advance = virtualTime(t);
    const state = redirected(t, { "http://b": 1e9, "http://c": 100 });
    await advance(4_500);
    assert.equal(state(), "up at http://c");
    await advance(10_000);
    assert.equal(state(), "up at http://c");
  });

  test("a slow node gets more time at the second attempt", async (t) => {
    const advance = virtualTime(t);
    const state = redirected(t, { "http://b": 6_000 });
    await advance(11_000);
    assert.equal(state(), "up at http://b");
  });
});

test("hosts and co-hosts are notified once of a link that ended with its creator's role", () => {
  const view = (roles: Record<string, string>, revoked?: object) =>
    asView({ id: "k3", state: "live", revoked, participants: Object.fromEntries(Object.entries(roles).map(([user, role]) => [user, { name: user, role }])) });
  const roles = { ada: "host", bob: "cohost", eve: "cohost", cyd: "speaker" };
  const entry = { user: "eve", name: "Eve", at: "2026-12-21T20:00:00Z" };
  const [before, after] = [view(roles), view({ ...roles, cyd: "cohost" }, { speakerLink: entry })];
  const notices = (from: typeof before, to: typeof before, me: string) => newsOf(from, to, null, me).filter(({ is }) => is === "link-revoked");
  for (const me of ["ada", "bob"]) assert.deepEqual(notices(before, after, me), [{ is: "link-revoked", link: "speakerLink", name: "Eve" }]);
  for (const me of ["eve", "cyd"]) assert.deepEqual(notices(before, after, me), [], me);
  assert.deepEqual(notices(after, after, "ada"), []);
  assert.deepEqual(notices(after, before, "ada"), []);
  assert.deepEqual(notices(after, view(roles, { speakerLink: entry, captionUrl: { user: "dan", at: entry.at } }), "ada"), [
    { is: "link-revoked", link: "captionUrl", name: "" },
  ]);
});
