import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Catalogue } from "../src/text/catalogue.ts";
import { directionOf, inUse, languages, localeOf, pick } from "../src/text/catalogue.ts";
import { readProblem } from "../src/client/core/problem.ts";
import { explain } from "../src/text/explain.ts";
import en from "../src/text/messages/en.ts";
import ar from "../src/text/messages/ar.json";
import de from "../src/text/messages/de.json";
import es from "../src/text/messages/es.json";
import fr from "../src/text/messages/fr.json";
import hi from "../src/text/messages/hi.json";
import id from "../src/text/messages/id.json";
import ja from "../src/text/messages/ja.json";
import pt from "../src/text/messages/pt.json";
import ru from "../src/text/messages/ru.json";
import tr from "../src/text/messages/tr.json";
import zhHans from "../src/text/messages/zh-Hans.json";
import zhHant from "../src/text/messages/zh-Hant.json";
import { clock, count, speak } from "../src/text/text.ts";

const catalogues: Record<keyof typeof languages, Catalogue> = { en, ar, de, es, fr, hi, id, ja, pt, ru, tr, "zh-Hans": zhHans, "zh-Hant": zhHant };

/** messages lists every message by its path; the forms of a plural are one message each. */
function messages(part: object, at = ""): Map<string, string> {
  const all = new Map<string, string>();
  for (const [key, value] of Object.entries(part)) {
    const path = at === "" ? key : `${at}.${key}`;
    if (typeof value === "string") all.set(path, value);
    else for (const [deeper, message] of messages(value as object, path)) all.set(deeper, message);
  }
  return all;
}

const plurals = [...messages(en).keys()].filter((path) => path.endsWith(".other")).map((path) => path.slice(0, -".other".length));
const ofPlural = (path: string) => plurals.find((plural) => path.startsWith(`${plural}.`) && !path.slice(plural.length + 1).includes("."));
const open = (message: string) => [...message.matchAll(/\{(\w+)\}/g)].map((match) => match[1]!).sort();

describe("catalogues", () => {
  const source = messages(en);
  for (const [language, catalogue] of Object.entries(catalogues)) {
    const said = messages(catalogue);
    test(`${language} says everything, and nothing else`, () => {
      const keys = (all: Map<string, string>) => [...new Set([...all.keys()].map((path) => ofPlural(path) ?? path))].sort();
      assert.deepEqual(keys(said), keys(source));
      for (const [path, message] of said) assert.notEqual(message.trim(), "", `${path} is empty`);
    });
    test(`${language} fills in what English does`, () => {
      for (const [path, message] of said) {
        const plural = ofPlural(path);
        const want = open(source.get(plural === undefined ? path : `${plural}.other`)!);
        // "one other" need not say the number again
        const count = (names: string[]) => (plural === undefined ? names : names.filter((name) => name !== "n"));
        assert.deepEqual(count(open(message)), count(want), path);
        if (path.endsWith(".other") && plural !== undefined) assert.deepEqual(open(message), want, path);
        assert.equal(message.replaceAll(/\{\w+\}/g, "").match(/[{}<>]/), null, `${path} has stray signs`);
      }
    });
    test(`${language} has the plural forms of its grammar`, () => {
      const categories = new Intl.PluralRules(language).resolvedOptions().pluralCategories.sort();
      for (const plural of plurals) {
        const forms = [...said.keys()].filter((path) => ofPlural(path) === plural).map((path) => path.slice(plural.length + 1));
        assert.deepEqual(forms.sort(), [...categories].sort(), plural);
      }
    });
  }
  test("a language is another one, not English again", () => {
    for (const [language, catalogue] of Object.entries(catalogues)) {
      if (language === "en") continue;
      const said = messages(catalogue);
      const same = [...source].filter(([path, message]) => said.get(path) === message).length;
      assert.ok(same < source.size / 10, `${language}: ${same} of ${source.size} messages are English`);
    }
  });
});

test("a refusal is told in the person's language, not in the node's words", async () => {
  Object.assign(globalThis, { document: { documentElement: {}, querySelector: () => null } }); // which says the language of the page
  await speak("en", []);
  const told = async (status: number, type: string, code?: string) =>
    explain(await readProblem(Response.json({ type: `urn:rotunda:problem:${type}`, title: "API words", detail: "name: invalid: API words", errors: code && [{ message: "API words", code }] }, { status })));
  assert.equal(await told(422, "invalid", "too-long"), en.refused.long);
  assert.equal(await told(422, "invalid", "blank"), en.refused.blank);
  assert.equal(await told(422, "invalid", "not-a-link"), en.refused.notALink);
  assert.equal(await told(422, "invalid"), en.refused.invalid);
  assert.equal(await told(403, "forbidden"), en.refused.forbidden);
  assert.equal(await told(503, "log-unavailable"), en.refused.unavailable);
  assert.equal(await told(418, "teapot"), en.trouble.unknown);
});

describe("text", () => {
  test("numbers choose the form and are written as the language writes them", () => {
    const english = inUse(en, "en");
    assert.equal(english.lobby.with({ host: "Ada", n: 1 }), "Ada and 1 other on stage");
    assert.equal(english.lobby.with({ host: "Ada", n: 1234 }), "Ada and 1,234 others on stage");
    const arabic = inUse(ar, "ar");
    assert.notEqual(arabic.lobby.listening({ n: 3 }), arabic.lobby.listening({ n: 11 }));
    assert.ok(!arabic.lobby.listening({ n: 2 }).includes("2"), "two have a form of their own");
  });

  test("a name of the other direction is set apart", () => {
    const english = inUse(en, "en");
    assert.equal(english.news.raised({ name: "Bob" }), "Bob asked to speak.");
    assert.equal(english.news.raised({ name: "نور" }), "\u2068نور\u2069 asked to speak.");
    assert.ok(inUse(ar, "ar").news.raised({ name: "Bob" }).includes("\u2068Bob\u2069"));
  });

  test("what is filled in is not looked into again", () => {
    assert.equal(inUse(en, "en").queue.deny({ name: "{name} {n}" }), "Decline {name} {n}");
  });

  test("the operator's name replaces the product's, as plain text", () => {
    for (const [language, catalogue] of Object.entries(catalogues)) {
      const branded = inUse(catalogue, language, language, "$& {n} FM");
      assert.equal(branded.product, "$& {n} FM");
      assert.ok(branded.lobby.title.startsWith("$& {n} FM"));
      for (const [path, message] of messages(catalogue)) assert.ok(!(message.includes("Rotunda") && message.includes("{")), `${path} would keep the product's name`);
    }
  });

  test("the first language that there is, is picked", () => {
    assert.equal(pick(["sv-FI", "pt-BR", "en"]), "pt");
    assert.equal(pick([null, "xx", undefined]), "en");
    assert.equal(pick(["AR"]), "ar");
    assert.equal(directionOf("ar"), "rtl");
    assert.equal(directionOf("id"), "ltr");
  });

  test("a Chinese tag finds its script", () => {
    for (const tag of ["zh-TW", "zh-HK", "zh-MO", "zh-Hant", "ZH_tw", "zh-Hant-CN"]) assert.equal(pick([tag]), "zh-Hant", tag);
    for (const tag of ["zh", "zh-CN", "zh-SG", "zh-Hans", "zh-Hans-HK"]) assert.equal(pick([tag]), "zh-Hans", tag);
    assert.equal(localeOf("zh-Hant", ["zh-CN", "zh-HK"]), "zh-HK");
    assert.equal(localeOf("zh-Hans", ["zh-TW"]), "zh-Hans");
  });

  test("a Russian singular shows its number, because it is also the form for 21", () => {
    const counts = [1, 2, 5, 21].map((n) => inUse(ru, "ru").polls.votes({ n }));
    assert.deepEqual(counts, ["1 голос", "2 голоса", "5 голосов", "21 голос"]);
    for (const [path, message] of messages(ru)) if (ofPlural(path)) assert.ok(message.includes("{n}"), path);
  });
});

test("times and numbers are written as where their reader lives", async () => {
  assert.equal(localeOf("en", ["de-CH", "en-GB", "en-US"]), "en-GB");
  assert.equal(localeOf("pt", ["en-GB"]), "pt");
  const evening = new Date(2026, 11, 21, 20, 5, 9).toISOString();
  await speak("en", ["en-GB"]);
  assert.equal(clock(evening), "20:05:09");
  await speak("en", ["en-US"]);
  assert.match(clock(evening), /^8:05:09\sPM$/);
  await speak("en", ["de", "en-IN"]);
  assert.equal(count(1_234_567), "12,34,567");
});

test("no node and no mesh is spoken of on the page", () => {
  for (const [path, message] of messages(en)) assert.doesNotMatch(message, /\b(nodes?|mesh)\b/i, path);
});

test("a ban from the mesh is explained with its reason, and only with a contact that is safe to link", async () => {
  await speak("en", []);
  const explained = async (ban: object) => explain(await readProblem(new Response(JSON.stringify({ type: "x:banned-everywhere", ban }), { status: 403 })));
  const banned = "You are banned from this service";
  assert.equal(await explained({ reason: "Spam", contact: "mailto:a@example.org" }), `${banned} · Reason: Spam · To appeal, contact a@example.org`);
  assert.equal(await explained({ contact: "javascript:alert(1)" }), banned);
});

test("a question to a caller has at most 25 words", () => {
  for (const { recording: says } of Object.values(catalogues)) {
    const consents = [says.termsLink, says.termsPublic, says.termsPrivate].map((who) => `${says.ask} ${who} ${says.keptPublished}`);
    for (const question of [...consents, `${says.unsent} ${says.unsentLead}`]) {
      assert.ok(question.replace("{time}", "30 days").split(" ").length <= 25, question);
    }
  }
});
