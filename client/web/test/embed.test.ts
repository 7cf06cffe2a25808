import assert from "node:assert/strict";
import { test } from "node:test";
import { CardSource, inLocalTime, localTime, withCachedHost } from "../src/client/core/embed-card.ts";
import { asView } from "../src/client/core/view.ts";

test("an embedded player moves to another core node, and never to an edge", async () => {
  const asked: string[] = [];
  const statuses: Record<string, number> = { "https://a": 200, "https://b": 503, "https://c": 404 };
  const source = new CardSource("https://a/embed/pv-r?token=a.b.c", async (url) => {
    const { origin, pathname } = new URL(url);
    if (pathname === "/v1/edges") return Response.json({ edges: [{ url: "https://e", edge: true }, { url: "https://b" }, { url: "https://c" }] });
    asked.push(url);
    if (!statuses[origin]) throw new TypeError("unreachable");
    return Response.json({ title: origin }, { status: statuses[origin] });
  });
  await source.learn("pv-r");
  assert.equal((await source.card())?.title, "https://a");
  delete statuses["https://a"];
  assert.equal((await source.card())?.title, "https://c");
  assert.equal(source.base, "https://c");
  assert.deepEqual(
    asked,
    ["a", "a", "b", "c"].map((node) => `https://${node}/embed/pv-r?token=a.b.c`),
  );
  delete statuses["https://c"];
  assert.equal(await source.card(), undefined);
});

test("an embedded player shows a start in the visitor's time", () => {
  assert.equal(inLocalTime("Starts 2027-03-01 18:30 UTC"), `Starts ${localTime("2027-03-01T19:30:00+01:00")}`);
});

test("an embedded player at a CDN shows the current host, and no old count", () => {
  const status = "Live now · Hosted by \u2068Ada\u2069 · On stage: 1";
  const card = { state: "live", title: "Tides", status, link: "", locked: false, playable: false, room: "r" } as const;
  const view = asView({ id: "r", title: "Storms", host: "bob", participants: { bob: { name: "Bob $&" } } });
  assert.deepEqual(withCachedHost(card, view), { ...card, title: "Storms", status: "Live now · Hosted by \u2068Bob $&\u2069" });
});
