import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { TestContext } from "node:test";
import { Api } from "../src/client/core/api.ts";
import type { Caption, CaptionState } from "../src/client/core/captions.ts";
import { historyMax, languageName, merge, noCaptions, parseCaption, pickLanguage, startsTurn } from "../src/client/core/captions.ts";
import { matchLanguage, sameLanguage } from "../src/client/core/language.ts";
import { Route } from "../src/client/core/route.ts";
import { Store } from "../src/client/core/store.ts";
import { asView } from "../src/client/core/view.ts";
import { CachedRoom } from "../src/client/room/cached-room.ts";
import { CaptionReader } from "../src/client/room/captions.ts";
import { initialState } from "../src/client/room/session-state.ts";
import { usual } from "../src/client/room/settings.ts";

const line = (id: string, text: string, more: object = {}): Caption => parseCaption(JSON.stringify({ id, text, lang: "en", final: true, ...more }))!;
const texts = (lines: readonly Caption[]) => lines.map(({ text }) => text);

describe("caption lines", () => {
  test("a line is replaced in place, and the others keep their identity", () => {
    const before = [line("a", "Good", { final: false }), line("b", "Hello.")].reduce(merge, []);
    const after = merge(before, line("a", "Good evening."));
    assert.deepEqual(texts(after), ["Good evening.", "Hello."]);
    assert.equal(after[1], before[1]);
    assert.equal(merge(after, line("a", "Good ev", { final: false })), after, "a late partial line is ignored");
    assert.deepEqual(texts(merge(after, line("a", ""))), ["Hello."]);
    assert.equal(merge(after, line("c", "")), after);
  });

  test("the history is bounded", () => {
    const lines = Array.from({ length: 3 * historyMax }, (_, i) => line(`${i}`, `${i}`)).reduce(merge, []);
    assert.deepEqual([lines.length, lines[0]?.id], [historyMax, `${2 * historyMax}`]);
  });

  test("malformed data is not a line, and fields of another type get their defaults", () => {
    for (const data of ["", "{", "null", "7", '"text"', "[]", '{"id":1,"text":"x"}', '{"id":"a"}']) assert.equal(parseCaption(data), null, data);
    for (const odd of [null, 7, {}, [], "not a tag"]) {
      const { dir, final, speaker } = line("a", "x", { lang: odd, final: odd, speaker: odd });
      assert.deepEqual([dir, final, typeof speaker], ["auto", false, "string"]);
    }
  });

  test("the direction follows the language's script", () => {
    for (const lang of ["ar", "he-IL", "fa", "ur", "pa-Arab", "ckb"]) assert.equal(line("a", "x", { lang }).dir, "rtl", lang);
    for (const lang of ["en", "und", "ar-Latn", "hi"]) assert.equal(line("a", "x", { lang }).dir, "auto", lang);
  });

  test("a turn starts when the speaker or the source changes", () => {
    const lines = [{ speaker: "ada" }, { speaker: "ada" }, { speaker: "bob" }, { speaker: "bob", machine: true }].map((more, i) => line(`${i}`, "x", more));
    assert.deepEqual(
      lines.map((_, i) => startsTurn(lines, i)),
      [true, false, true, true],
    );
  });

  test("a translation replaces its original in place, and is replaced only by another text", () => {
    const spanish = line("a", "Hola.", { lang: "es", machine: true, original: { lang: "he", text: "שלום.", machine: false } });
    assert.deepEqual([spanish.machine, spanish.dir, spanish.original], [true, "auto", { lang: "he", dir: "rtl", text: "שלום.", machine: false }]);
    const hebrew = line("a", "שלום.", { lang: "he" });
    const lines = [hebrew, line("b", "Bye."), spanish, hebrew].reduce(merge, []);
    assert.deepEqual([texts(lines), startsTurn(lines, 1)], [["Hola.", "Bye."], false]);
    assert.deepEqual(texts(merge(lines, { ...hebrew, text: "היי." })), ["היי.", "Bye."]);
  });

  test("scripts and aliases are matched", () => {
    const offered = ["und", "zh-Hans", "zh-Hant", "sr", "sr-Latn", "nb", "he", "fil"];
    const matches = {
      "zh-TW": "zh-Hant",
      zh_hk: "zh-Hant",
      zh: "zh-Hans",
      "zh-SG": "zh-Hans",
      "sr-ME": "sr-Latn",
      "sr-Cyrl-RS": "sr",
      no: "nb",
      iw: "he",
      tl: "fil",
      en: "",
      und: "und",
    };
    for (const [tag, want] of Object.entries(matches)) assert.equal(matchLanguage(offered, tag), want, tag);
    assert.equal(matchLanguage(["zh", "zh-TW"], "zh-HK"), "zh-TW");
    assert.deepEqual([sameLanguage("en-GB", "en"), sameLanguage("zh", "zh-TW"), sameLanguage("und", "en")], [true, false, false]);
  });

  test("a reader at a CDN keeps the recent lines of every language", async () => {
    const room = new CachedRoom();
    for (let i = 0; i <= historyMax; i++) {
      room.showCaption({ id: `${i}`, lang: "en", end: "", fallback: ["es"] });
      if (i < historyMax) room.showCaption({ id: `${i}`, lang: "es", end: "" });
      room.showCaption({ id: `${i}`, lang: "fr", end: "" });
    }
    const read = async (language: string) => {
      const stream = new AbortController();
      const response = room.captions(language, stream.signal);
      stream.abort();
      const events = await response.text();
      return ["en", "es", "fr"].map((lang) => events.split(`"lang":"${lang}"`).length - 1);
    };
    assert.deepEqual(await read("fr"), [0, 0, historyMax]);
    assert.deepEqual(await read("es"), [historyMax, historyMax, 0]);
  });

  test("the closest language is chosen", () => {
    const available = ["en-US", "es", "pt-PT", "pt-BR"];
    for (const [preferred, want] of [
      ["es-MX", "es"],
      ["PT_br", "pt-BR"],
      ["pt", "pt-PT"],
      ["de,en-GB,es", "en-US"],
      [",es", "es"],
      ["de", "en-US"],
    ] as const) {
      assert.equal(pickLanguage(preferred.split(","), available), want, preferred);
    }
    assert.equal(pickLanguage(["en"], []), "");
    assert.deepEqual(["es", "ar", "not a tag"].map(languageName), ["Español", "العربية", "not a tag"]);
  });
});

/** reading starts a reader in virtual time, with nodes whose responses the test controls. */
function reading(t: TestContext, languages: string[], pass = "") {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const requests: Array<{ url: string; signal: AbortSignal; send: (text: string) => void; close: () => void }> = [];
  const refusals: number[] = [];
  const fetch = async (url: string, init?: RequestInit) => {
    const signal = init!.signal!;
    const body = new ReadableStream<Uint8Array>({
      start(stream) {
        signal.addEventListener("abort", () => stream.error(signal.reason));
        requests.push({ url, signal, send: (text) => stream.enqueue(new TextEncoder().encode(text)), close: () => stream.close() });
      },
    });
    const status = refusals.shift();
    return status ? new Response("{}", { status }) : new Response(body);
  };
  const route = new Route("http://one.test");
  const shown = new Store(initialState(usual));
  const stopped = new AbortController();
  let state: CaptionState = noCaptions;
  const api = new Api({ base: () => route.base, token: () => undefined, fetch });
  new CaptionReader({ shown, me: undefined }, { api, room: "r", route, pass: () => pass }, (next) => (state = next), { languages }).start(stopped.signal);
  t.after(() => stopped.abort());
  /** settle advances the clock, and then lets promises and streams finish. It returns the reader's state. */
  const settle = async (ms = 0) => {
    t.mock.timers.tick(ms);
    for (let i = 0; i < 10; i++) await new Promise((resolve) => setImmediate(resolve));
    return [state.status, ...texts(state.lines)];
  };
  const offer = (...languages: string[]) => {
    shown.set({ feed: { at: "up" }, view: asView({ state: "live", captions: { languages } }) });
    return settle();
  };
  const post = (seq: number, text: string) => {
    requests.at(-1)!.send(`id: ${seq}\nevent: caption\ndata: ${JSON.stringify(line(`${seq}`, text))}\n\n`);
    return settle();
  };
  return { requests, refusals, route, shown, stopped, settle, offer, post, current: () => state };
}

describe("the caption reader", () => {
  test("it opens a stream only when there is a language, and switches to a better one", async (t) => {
    const { requests, offer, post } = reading(t, ["es"]);
    assert.deepEqual([await offer(), requests.length], [["idle"], 0]);
    await offer("en");
    assert.deepEqual(await post(1, "Hello."), ["live", "Hello."]);
    await offer("en", "es");
    assert.deepEqual(await post(2, "Hola."), ["live", "Hola."]);
    assert.deepEqual(
      requests.map(({ url, signal }) => [new URL(url).search, signal.aborted]),
      [
        ["?lang=en", true],
        ["?lang=es", false],
      ],
    );
  });

  test("it reads a translation, and reports the problems that affect it", async (t) => {
    const { requests, shown, settle, current } = reading(t, ["es-MX"]);
    const problems = [];
    for (const more of [{ failingTranslations: ["fr"] }, { failingTranslations: ["es"] }, { recognizerProblem: "failing" }, {}]) {
      shown.set({ feed: { at: "up" }, view: asView({ state: "live", captions: { languages: ["en"], translations: ["es", "fr"], ...more } }) });
      await settle();
      problems.push(current().problem);
    }
    assert.deepEqual(problems, [undefined, "translation", "recognizer", undefined]);
    assert.deepEqual(
      requests.map(({ url }) => new URL(url).search),
      ["?lang=es"],
    );
  });

  test("it follows the session to another node and resumes after the last line, with the pass for a locked room", async (t) => {
    const { requests, route, shown, settle, offer, post } = reading(t, ["en"], "p");
    await offer("en");
    await post(7, "One.");
    route.move(["http://two.test"]);
    shown.set({ node: "two" });
    await settle();
    assert.deepEqual(await post(8, "Two."), ["live", "One.", "Two."]);
    assert.deepEqual([requests[0]?.signal.aborted, requests[1]?.url], [true, "http://two.test/v1/rooms/r/captions?lang=en&after=7&pass=p"]);
  });

  test("it retries after a closed stream, a temporary refusal and silence, but not after a permanent refusal", async (t) => {
    const { requests, refusals, settle, offer } = reading(t, ["en"]);
    await offer("en");
    refusals.push(503, 401);
    requests[0]!.close();
    assert.deepEqual(await settle(), ["reconnecting"]);
    for (const want of ["reconnecting", "reconnecting", "live"]) assert.deepEqual(await settle(15_000), [want]);
    assert.deepEqual(await settle(35_000), ["reconnecting"]);
    refusals.push(403);
    for (let i = 0; i < 2; i++) assert.deepEqual(await settle(60_000), ["failed"]);
    assert.equal(requests.length, 5);
  });

  for (const [reason, want] of [
    ["ended", "idle"],
    ["forbidden", "failed"],
  ]) {
    test(`it keeps its lines and stops after the end event "${reason}"`, async (t) => {
      const { requests, settle, offer, post } = reading(t, ["en"]);
      await offer("en");
      await post(1, "Bye.");
      requests[0]!.send(`event: end\ndata: {"reason":"${reason}"}\n\n`);
      await settle();
      assert.deepEqual([await settle(60_000), requests.length], [[want, "Bye."], 1]);
    });
  }

  test("it closes its stream when the session closes, and when it is stopped", async (t) => {
    const { requests, shown, stopped, offer } = reading(t, ["en"]);
    await offer("en");
    shown.set({ feed: { at: "off" } });
    await offer("en");
    stopped.abort();
    await offer("en", "es");
    assert.deepEqual(
      requests.map(({ signal }) => signal.aborted),
      [true, true],
    );
  });
});
