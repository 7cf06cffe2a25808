import assert from "node:assert/strict";
import { describe, mock, test } from "node:test";
import { Clock } from "../src/client/core/clock.ts";
import type { MeshLink, MeshNode, Trace, TraceNode, TraceStream } from "../src/client/core/operator.ts";
import { OperatorApi } from "../src/client/core/operator.ts";
import { Problem } from "../src/client/core/problem.ts";
import { alternatives, regionLinks, viewOf } from "../src/console/health.ts";
import { hops, uplink } from "../src/console/path.ts";
import { roomSearch, userSearch } from "../src/console/search.ts";
import { tokenIn } from "../src/console/session.ts";

describe("the state of the mesh", () => {
  const node = (id: string, links: Array<Partial<MeshLink> & { peer: string }>, more: Partial<MeshNode> = {}) =>
    viewOf({
      id,
      region: id.slice(0, 2),
      state: "alive",
      health: "ok",
      answer: "ok",
      url: "",
      version: "",
      listeners: 5,
      speakers: 0,
      cpu: 0.5,
      load: 0.5,
      rooms: 0,
      certificates: [],
      links: links.map((link) => ({ state: "up", rttMs: 80, loss: 0, ...link })),
      ...more,
    });

  test("both directions make one link, and links within a region make none", () => {
    const nodes = [node("us1", [{ peer: "eu1", rttMs: 90 }, { peer: "us2" }]), node("us2", []), node("eu1", [{ peer: "us1" }])];
    assert.deepEqual(regionLinks(nodes), [{ a: "eu", b: "us", rttMs: 80, tone: "good" }]);
  });

  test("a link is down only if no node of the region gets through", () => {
    const down = { peer: "eu1", state: "down", rttMs: 0 } as const;
    assert.equal(regionLinks([node("us1", [down]), node("eu1", [])])[0]?.tone, "bad");
    assert.deepEqual(regionLinks([node("us1", [down]), node("us2", [{ peer: "eu1" }]), node("eu1", [])]), [{ a: "eu", b: "us", rttMs: 80, tone: "warn" }]);
    assert.equal(regionLinks([node("us1", [{ peer: "eu1", loss: 0.05 }]), node("eu1", [])])[0]?.tone, "warn");
  });

  test("the console offers healthy nodes of different regions first", () => {
    const url = "https://example.org";
    const nodes = [
      node("af1", [], { url, health: "critical" }),
      node("ap1", [], { url, state: "dead" }),
      node("ca1", [], { url: "javascript:0" }),
      ...["eu1", "eu2", "us1", "us2"].map((id) => node(id, [], { url })),
    ];
    assert.deepEqual(
      alternatives(nodes, "us1").map(({ id }) => id),
      ["eu1", "us2", "eu2", "af1"],
    );
  });

  test("a drained control node is stopped, also after the mesh has given it up", () => {
    const stopped = node("eu1", [], { state: "dead", health: "warning", stopped: true });
    assert.deepEqual([stopped.status, stopped.tone], ["Stopped", "warn"]);
  });

  test("a missing node has no load, and does not make the network look broken", () => {
    const missing = node("eu1", [], { state: "dead" });
    assert.deepEqual([missing.status, missing.tone, missing.listeners], ["Missing", "bad", 0]);
    assert.deepEqual(regionLinks([node("us1", [{ peer: "eu1", state: "down" }]), missing]), []);
  });
});

describe("a room's path", () => {
  const way = (from: string, first = 1, lost = 0) => ({ path: [from], rtt_ms: 0, heard: true, frames: 100, first, lost });
  const program = (age_ms: number, ...ways: Array<ReturnType<typeof way>>): TraceStream => ({ track: "program", epoch: 1, age_ms, ways });
  const node = (id: string, ...streams: TraceStream[]): TraceNode => ({ node: id, region: "r", listeners: 1, listener_lost: 0, streams });
  const trace = (...nodes: TraceNode[]): Trace => ({ room: "r", title: "", state: "live", home: "home", stage: null, nodes, complete: true });

  test("each node follows its sender, with the delay that the hop adds", () => {
    const path = hops(
      trace(
        node("a", program(100, way("home", 0.1, 0.2), way("z", 0.9, 0.01))),
        node("b", program(30, way("home"))),
        node("home", program(0)),
        node("z", program(40, way("home"))),
      ),
    );
    assert.deepEqual(
      path.map((hop) => [hop.node, hop.depth, hop.addedMs]),
      [
        ["home", 0, null],
        ["b", 1, 30],
        ["z", 1, 40],
        ["a", 2, 60],
      ],
    );
    assert.deepEqual([path[3]?.from, path[3]?.alsoFrom, path[3]?.lost], ["z", ["home"], 0.01]);
  });

  test("the standby's own program is ignored", () => {
    const [, standby] = hops(trace(node("home", program(0)), node("standby", { ...program(0), epoch: 2 }, program(25, way("home")))));
    assert.equal(standby?.ageMs, 25);
  });

  test("nodes in a cycle or without a program are listed once", () => {
    const path = hops(trace(node("a", program(5, way("b"))), node("b", program(9, way("a"))), { ...node("c"), streams: null, silent: 1 }));
    assert.deepEqual(
      path.map((hop) => [hop.node, hop.ageMs, hop.silent]),
      [
        ["a", 5, false],
        ["b", 9, false],
        ["c", null, true],
      ],
    );
  });

  test("a speaker's delay is measured at the home", () => {
    const room = trace(node("home", { ...program(41, way("a", 1, 0.03)), track: "mic/bo" }));
    assert.deepEqual(uplink(room, "bo"), { ageMs: 41, lost: 0.03 });
    assert.equal(uplink(room, "cy"), null);
  });
});

test("a token is found in what users paste", () => {
  for (const text of [
    "a-1.b_2.c",
    " a-1.b_2.c\r\n",
    '"a-1.b_2.c"',
    "a-1.b\n_2.c",
    "\ufeffa-1.b_2.c",
    "Authorization: bearer a-1.b_2.c",
    "https://example.org/console#token=a-1.b_2.c&x=1",
    "https://example.org/console#token=a-1.b_2.c).",
    "token=a-1.b_2.c%22",
  ]) {
    assert.equal(tokenIn(text), "a-1.b_2.c", JSON.stringify(text));
  }
});

describe("the operator API", () => {
  const api = () => new OperatorApi({ base: "https://us.example", token: () => "secret", clock: new Clock() });

  test("a room that is restricted to other regions is reached through a node there", async (t) => {
    const elsewhere = { type: "urn:rotunda:problem:elsewhere", regions: ["eu"], edges: [{ url: "https://eu.example" }] };
    const respond = mock.fn(async (url: string) =>
      url.startsWith("https://us.") ? Response.json(elsewhere, { status: 421 }) : Response.json({ url: "/audio" }),
    );
    t.mock.method(globalThis, "fetch", respond);
    const client = api();
    await client.trace("r");
    assert.equal(await client.listen("r"), "https://eu.example/audio");
    assert.deepEqual(
      respond.mock.calls.map((call) => new URL(call.arguments[0]).host),
      ["us.example", "eu.example", "eu.example"],
    );
  });

  test("a proxy's error page means that the node is unreachable", async (t) => {
    t.mock.method(globalThis, "fetch", async () => new Response("<h1>Bad Gateway</h1>", { status: 502 }));
    await assert.rejects(api().mesh(), (error) => !(error instanceof Problem));
  });
});

test("a search for a link is a search for its ID", () => {
  const link = "https://a.example/r/k3v9q7m2x4ab";
  const wrapped = `https://filter.example/?url=${encodeURIComponent(`${link}#key=secret`)}&data=1`;
  const others = ["/embed/k3v9q7m2x4ab?t=3", "/console#/rooms/k3v9q7m2x4ab", "/v1/rooms/k3v9q7m2x4ab/recording.opus"].map((path) => `https://a.example${path}`);
  for (const text of [` ${link} `, `${link}/`, `(${link}).`, `${link}#token=${"x".repeat(400)}`, link.toUpperCase(), wrapped, ...others]) {
    assert.equal(roomSearch(text), "k3v9q7m2x4ab", text);
  }
  assert.equal(roomSearch(" 100% Tides "), "100% Tides");
  assert.equal(userSearch("https://a.example/u/oidc%3AAda."), "oidc:Ada");
  assert.equal(userSearch("https://a.example/u/ada_?u"), "ada_");
  assert.equal(userSearch(" Ada L. "), "Ada L.");
});
