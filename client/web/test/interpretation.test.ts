import assert from "node:assert/strict";
import test from "node:test";
import { interpretersOf, onAir } from "../src/client/core/channels.ts";
import { Ducking } from "../src/client/core/ducking.ts";
import { assignment, interprets } from "../src/client/core/interpretation.ts";
import { matchLanguage } from "../src/client/core/language.ts";
import type { Json } from "../src/client/core/merge-patch.ts";
import { newsOf } from "../src/client/core/news.ts";
import { PageApi } from "../src/client/core/page-api.ts";
import { Problem } from "../src/client/core/problem.ts";
import type { Recorded } from "../src/client/core/recorded.ts";
import { retimed } from "../src/client/core/timeline.ts";
import type { Change } from "../src/client/core/view.ts";
import { asView, follow } from "../src/client/core/view.ts";

const speaker = (name: string, muted: boolean) => ({ name, role: "speaker", muted, live: true });
const view = asView({
  seq: 1,
  state: "live",
  participants: { bob: speaker("Bob", false), cyd: speaker("Cyd", true), eve: speaker("Eve", false) },
  interpretation: { languages: ["es", "fr"], interpreters: { bob: "es", cyd: "es", dee: "fr" } },
});
const patched = (patch: Json) => follow(view, { seq: 2, type: "", patch });

test("a language matches exactly, then by its base, then by a variant", () => {
  const wanted = ["PT_br", "pt-AO", "zh", "f", "de", ""];
  assert.deepEqual(
    wanted.map((tag) => matchLanguage(["pt-BR", "pt", "zh-Hant", "fr"], tag)),
    ["pt-BR", "pt", "zh-Hant", "", "", ""],
  );
});

test("an interpreter is on air only with a connected, unmuted microphone", () => {
  assert.deepEqual(
    interpretersOf(view, "es").map(({ status }) => status),
    ["onAir", "standby"],
  );
  assert.equal(onAir(patched({ participants: { bob: { live: false } } }), "es"), undefined);
  assert.deepEqual([assignment(view, "dee"), interprets(view, "dee"), assignment(view, "constructor")], ["fr", "", ""]);
});

test("only a handover is reported as one", () => {
  const muted = patched({ participants: { bob: { muted: true } } });
  const change: Change = { seq: 2, type: "muted", user: "bob" };
  const relieved = [{ is: "you-relieved", name: "Cyd" }];
  assert.deepEqual(newsOf(view, muted, change, "bob"), relieved);
  assert.deepEqual(newsOf(view, patched({ participants: { bob: { muted: true }, cyd: { muted: false } } }), null, "bob"), relieved);
  assert.deepEqual(newsOf(view, muted, { ...change, by: "ada" }, "bob"), [{ is: "you-muted", reason: "" }]);
  assert.deepEqual(newsOf(view, muted, change, "bob", { ...change, type: "published" }), [{ is: "you-auto-muted" }]);
});

test("a new interpreter is notified of the language, and is not announced as a speaker", () => {
  const moved = patched({ participants: { eve: { muted: true } }, interpretation: { interpreters: { eve: "fr" } } });
  assert.deepEqual(newsOf(view, moved, { seq: 2, type: "interpreter_assigned", by: "ada" }, "eve"), [{ is: "you-interpret", language: "fr" }]);
  assert.deepEqual(newsOf(view, patched({ participants: { dee: speaker("Dee", true) } }), null, "eve"), []);
});

test("the floor stays lowered in an interpreter's pauses, except in a mix", () => {
  const ducking = new Ducking();
  const volumeAt = (now: number, interpreters: number[], unmuted = true) => (ducking.observe(now, interpreters, [1], unmuted), ducking.volume([1]));
  assert.equal(volumeAt(0, []), 1);
  assert.equal(volumeAt(1_000, [2]), 0.16);
  assert.equal(volumeAt(4_000, []), 0.16);
  assert.deepEqual([ducking.volume([2]), ducking.volume([1, 2])], [1, 1]);
  assert.equal(volumeAt(7_500, []), 1, "after a long silence");
  volumeAt(8_000, [2]);
  volumeAt(8_100, [], false);
  assert.equal(volumeAt(9_600, [], false), 1, "after a mute");
});

test("a loud floor stays at least 10 dB below a quiet interpreter", () => {
  const ducking = new Ducking();
  const [floor, interpreter] = [10 ** (-14 / 20), 10 ** (-30 / 20)];
  for (let i = 0; i < 200; i++) {
    ducking.measure(1, floor);
    ducking.measure(2, i % 4 === 0 ? 0 : interpreter);
  }
  ducking.observe(0, [2], [1], true);
  const lead = 20 * Math.log10(interpreter / (floor * ducking.volume([1])));
  assert.ok(lead > 10 && lead < 15, `the interpreter leads by ${lead} dB`);
});

test("requests name the channel, and a rewind falls back to the original", async () => {
  const asked: string[] = [];
  const fetch = async (url: string) => {
    asked.push(url);
    return url.includes("lang=") ? Response.json({ type: "urn:rotunda:problem:unknown-language" }, { status: 404 }) : new Response("audio");
  };
  const api = new PageApi({ base: () => "", token: () => "t", fetch });
  assert.equal(api.stream("", "r", true, "es"), "/v1/rooms/r/listen.opus?lang=es&token=t");
  assert.ok(await api.of("r").excerpt("", 0, "es"));
  const original = "/v1/rooms/r/rewind.opus?recorded=true&since=1970-01-01T00%3A00%3A00.000Z";
  assert.deepEqual(asked, [`${original}&lang=es`, original]);
  // A node that lags behind the log must not end playback.
  await assert.rejects(api.offer("", "r", "whep", "", new AbortController().signal, "", "", false, "es"), (error) => error instanceof Problem && !error.final);
});

test("a transcript follows a channel that has another start and other skips", () => {
  const floor = { began: "2030-01-01T00:00:00Z", duration: 100, skips: [{ at: 20, length: 5 }] } as Recorded;
  const channel = { began: "2030-01-01T00:00:10Z", duration: 95 } as Recorded;
  assert.deepEqual(retimed(floor, channel, [{ from: 15, until: 30 }]), [{ from: 5, until: 25 }]);
});
