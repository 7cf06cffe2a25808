import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import type { TestContext } from "node:test";
import { describe, test } from "node:test";
import { runInThisContext } from "node:vm";
import type { Caption, CaptionState } from "../src/client/core/captions.ts";
import { parseCaption, translated } from "../src/client/core/captions.ts";
import type { SpokenLine } from "../src/client/core/dictation.ts";
import { Dictation } from "../src/client/core/dictation.ts";
import { Store } from "../src/client/core/store.ts";
import { findModel } from "../src/client/media/speech.ts";
import { DeviceTranslation } from "../src/client/room/device-translation.ts";
import { OwnCaptions } from "../src/client/room/own-captions.ts";
import { store } from "../src/client/room/storage.ts";

/** Device is testDevice in on_device.js. */
interface Device {
  speech: Record<string, string>;
  pairs: Record<string, string>;
  hangs: boolean;
  gesture: () => boolean;
  leaks: string[];
  sessions: Set<unknown>;
  translated: string[];
  say(transcript: string, final: boolean): Promise<number>;
  fail(error: string): void;
}

/** imitate installs the imitation of Chrome, and a clock that pass advances. */
function imitate(t: TestContext): { device: Device; pass: (ms: number) => Promise<void> } {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"], now: 1e12 });
  runInThisContext(readFileSync("../../tools/e2e/page/on_device.js", "utf8"));
  const device = Reflect.get(globalThis, "testDevice") as Device;
  device.gesture = () => true;
  const pass = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += Math.max(50, ms / 100)) {
      await new Promise(setImmediate);
      t.mock.timers.tick(Math.max(50, ms / 100));
    }
  };
  return { device, pass };
}

describe("dictation", () => {
  const finals = (lines: SpokenLine[]) => lines.filter(({ partial }) => !partial).map(({ text }) => text);

  for (const [name, words] of Object.entries({
    English: Array.from({ length: 300 }, (_, i) => ` word${i}`),
    Japanese: Array.from("今日は晴れ。".repeat(100).match(/.。?/gu)!),
  })) {
    test(`a result in ${name} that keeps growing becomes short lines with each word once`, () => {
      const dictation = new Dictation("a");
      const lines = words.flatMap((_, i) => dictation.hear(words.slice(0, i + 1).join(""), i === words.length - 1, 1e6 + 300 * i));
      assert.equal(finals(lines).join(name === "English" ? " " : ""), words.join("").trim());
      assert.ok(lines.every(({ text, start, end }) => text.length <= 200 && start < end));
    });
  }

  test("a pause ends a line, and the late final result adds only its new words", () => {
    const dictation = new Dictation("a");
    const [partial] = dictation.hear("good evening", false, 5_000);
    assert.deepEqual(dictation.wait(6_000), []);
    assert.deepEqual(dictation.wait(7_000), [{ ...partial, partial: false }]);
    assert.deepEqual(finals(dictation.hear("Good evening, all.", true, 8_000)), ["all."]);
    assert.deepEqual(finals(dictation.hear(" Welcome.", true, 9_000)), ["Welcome."]);
  });
});

describe("own captions", () => {
  function speaker(t: TestContext, consent: string | null) {
    const imitation = imitate(t);
    store("rotunda.ownCaptions", consent);
    const input = { sent: { readyState: "live", enabled: true } };
    const view = (state: string, captioned: unknown) => ({ state, captions: { devices: "en" }, participants: { ada: { live: true, captioned } } });
    const shown = new Store({ joined: true, microphone: "on", view: view("live", false) });
    const posted: unknown[] = [];
    const send = async (method: string, _: string, body: Record<string, unknown>) => {
      await Promise.resolve();
      if (method === "PUT") shown.set({ view: view("live", body["captioned"]) });
      else if (!body["partial"]) posted.push(body["text"]);
    };
    const start = () => new OwnCaptions({ shown, me: "ada", role: "speaker", api: { send }, publisher: { microphone: { input } } } as never);
    return { ...imitation, input, shown, view, posted, start, captioned: () => shown.value.view.participants.ada.captioned };
  }

  test("it waits for consent and for the start, survives silence and another track, and stops with the microphone", async (t) => {
    const { device, pass, input, shown, view, posted, start, captioned } = speaker(t, null);
    shown.set({ view: view("scheduled", false) });
    const captioner = start();
    await pass(1_000);
    assert.equal(captioner.state.value.phase, "asking");
    void captioner.choose(true);
    await pass(1_000);
    assert.equal(await device.say("Backstage.", true), 0);
    shown.set({ view: view("live", false) });
    input.sent = { ...input.sent }; // before the first recognition has started
    shown.set({ view: view("live", false) });
    for (let i = 0; i < 6; i++) {
      await pass(8_000);
      assert.equal(device.sessions.size, 1);
      device.fail("no-speech");
    }
    await pass(500);
    await device.say("Good evening.", true);
    await device.say(" And good", false);
    assert.equal(captioned(), true);
    shown.set({ microphone: "off" });
    await pass(2_000);
    assert.deepEqual([posted, device.sessions.size, device.leaks], [["Good evening.", "And good"], 0, []]);
  });

  test("an error without an end event fails, and readers learn of it", async (t) => {
    const { device, pass, start, captioned } = speaker(t, "yes");
    device.speech["en-US"] = "available";
    const captioner = start();
    await pass(2_000);
    assert.equal(captioned(), true);
    device.speech["en-US"] = "downloadable";
    device.fail("aborted");
    await pass(10_000);
    assert.deepEqual([captioner.state.value.phase, captioned()], ["failed", false]);
  });

  test("a download that hangs fails", async (t) => {
    const { device, pass, start } = speaker(t, "yes");
    device.hangs = true;
    const captioner = start();
    await pass(100);
    void captioner.choose(true);
    assert.equal(captioner.state.value.phase, "installing");
    await pass(310_000);
    assert.equal(captioner.state.value.phase, "failed");
  });

  test("models are found under Chrome's names, and a browser without processLocally is never used", async (t) => {
    const { pass, start } = speaker(t, "yes");
    assert.deepEqual([(await findModel("en-NZ"))?.lang, (await findModel("zh-HK"))?.lang, await findModel("zu")], ["en-US", "cmn-Hant-TW", undefined]);
    Reflect.deleteProperty((Reflect.get(globalThis, "SpeechRecognition") as { prototype: object }).prototype, "processLocally");
    const captioner = start();
    await pass(1_000);
    assert.equal(captioner.state.value.phase, "none");
  });
});

describe("translation on the device", () => {
  const line = (text: string, more: object = {}): Caption => parseCaption(JSON.stringify({ id: text, text, lang: "en-US", final: true, ...more }))!;
  function reader(t: TestContext, lines: Caption[], offered = ["en-US"], choice = "") {
    const imitation = imitate(t);
    const state: CaptionState = { status: "live", language: "en-US", lines };
    const translation: DeviceTranslation = new DeviceTranslation("es-MX", () => void read());
    const read = () => translation.read(state, offered, choice);
    return { ...imitation, translation, read, texts: () => read().lines.map(({ text }) => text) };
  }

  test("after a tap, it translates final originals once, newest first", async (t) => {
    const { device, pass, translation, read, texts } = reader(t, [translated(line("One."), "fr", "Un."), line("Two."), line("Thr", { final: false })]);
    read();
    await pass(500);
    assert.deepEqual([read().extra, read().download, read().language], ["es", "offered", "en-US"]);
    translation.download();
    await pass(500);
    assert.deepEqual(texts(), ["[es] One.", "[es] Two.", "Thr"]);
    assert.deepEqual([device.translated, read().language, read().lines[0]?.original?.text], [["Two.", "One."], "es", "One."]);
  });

  test("an installed model needs no tap, and a failed line stays as it is", async (t) => {
    const { device, pass, read, texts } = reader(t, [line("Crash."), line("Two.")]);
    device.pairs["en>es"] = "available";
    read();
    await pass(500);
    assert.deepEqual([texts(), read().problem], [["Crash.", "[es] Two."], "translation"]);
  });

  test("a download that hangs fails, and can be tried again", async (t) => {
    const { device, pass, translation, read, texts } = reader(t, [line("One.")]);
    device.hangs = true;
    read();
    await pass(100);
    translation.download();
    await pass(310_000);
    assert.deepEqual([texts(), read().problem, read().download], [["One."], "translation", "offered"]);
  });

  for (const [name, extra, lang, offered, choice] of [
    ["the room has the language", "", "en-US", ["en-US", "es"], ""],
    ["the browser lacks the pair", "", "zu", ["zu"], ""],
    ["the user has chosen the original", "es", "en-US", ["en-US"], "en-US"],
  ] as const) {
    test(`nothing is translated if ${name}`, async (t) => {
      const { device, pass, read } = reader(t, [line("One.", { lang })], [...offered], choice);
      device.pairs["en>es"] = "available";
      read();
      await pass(500);
      assert.deepEqual([read().extra, read().download, device.translated], [extra, undefined, []]);
    });
  }
});
