// Tests bin/site in Chromium, served under a sub-path. ROTUNDA_PICTURES=1 saves screenshots in artefacts/site.
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, readdirSync } from "node:fs";
import { createServer } from "node:http";
import { resolve } from "node:path";
import { after, test } from "node:test";
import { launch } from "puppeteer-core";
import sirv from "sirv";
import { root } from "./paths.js";

/** @import { Page, Viewport } from "puppeteer-core" */

const screens = { phone: { width: 360, height: 780 }, desktop: { width: 1280, height: 800 } };
const searches = { echo: /use\/sound\./, backup: /operate\/upgrade-and-backup\./, OBS: /use\/obs-and-players\./, firewall: /operate\/(networks|cluster)\./ };
const guidePages = /^(docs\/(internals|adr)\/|CONTRIBUTING\.|ARCHITECTURE\.|(client|control|node)\/)/;
const result = ".pagefind-ui__result-inner > .pagefind-ui__result-title a";

const files = readdirSync(`${root}bin/site`, { recursive: true, encoding: "utf8" });
const serve = sirv(`${root}bin/site`, { maxAge: 3600 });
const server = createServer((request, response) => {
  if (!request.url?.startsWith("/manual/")) return void response.writeHead(404).end();
  request.url = request.url.slice("/manual".length);
  serve(request, response);
});
await once(server.listen(0, "127.0.0.1"), "listening");
const { port } = /** @type {import("node:net").AddressInfo} */ (server.address());
const base = `http://127.0.0.1:${port}/manual/`;

const browsers = ["chromium-headless-shell", "google-chrome", "google-chrome-stable", "chromium", "chromium-browser"];
const executablePath = (process.env.ROTUNDA_BROWSER ? [process.env.ROTUNDA_BROWSER] : browsers)
  .flatMap((name) => (process.env.PATH ?? "").split(":").map((folder) => resolve(folder, name)))
  .find(existsSync);
assert(executablePath, "Install Chromium, or set ROTUNDA_BROWSER.");
const browser = await launch({ executablePath, args: ["--no-sandbox", "--disable-gpu", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"] });
after(async () => {
  await browser.close();
  server.close();
});

/** Runs `use` in a new tab. It fails on a script error, a missing file, a request outside the site, or a problem that `use` adds. */
async function inTab(/** @type {Viewport} */ viewport, /** @type {(page: Page, problems: string[]) => Promise<void>} */ use) {
  /** @type {string[]} */
  const problems = [];
  const page = await browser.newPage();
  page.on("pageerror", (error) => problems.push(`${page.url()}: ${error}`));
  page.on("request", (request) => request.url().startsWith(base) || request.url().startsWith("data:") || problems.push(`${page.url()} loads ${request.url()}`));
  page.on("response", (response) => response.status() < 400 || problems.push(`${response.url()}: ${response.status()}`));
  await page.setViewport(viewport);
  await use(page, problems).finally(() => page.close());
  assert.deepEqual(problems, []);
}

async function screenshot(/** @type {Page} */ page, /** @type {string} */ name) {
  if (!process.env.ROTUNDA_PICTURES) return;
  mkdirSync(`${root}artefacts/site`, { recursive: true });
  for (const value of ["dark", "light"]) {
    await page.emulateMediaFeatures([{ name: "prefers-color-scheme", value }]);
    await page.screenshot({ path: `${root}artefacts/site/${name}-${value}.png` });
  }
}

/** Searches from the page `file`, and returns the URLs of the first results. */
async function search(/** @type {Page} */ page, /** @type {string} */ file, /** @type {string} */ query) {
  await page.goto(base + file);
  await page.click("button.search");
  await page.keyboard.sendCharacter(query);
  await page.waitForFunction((selector) => document.querySelector(selector) && !document.querySelector(".pagefind-ui__loading"), {}, result);
  return page.$$eval(result, (links) => links.map(({ href }) => href));
}

/** Returns the name of the current page's book, and the files in its menu. */
async function shownBook(/** @type {Page} */ page) {
  const urls = await page.$$eval("#site-menu details a", (links) => links.map(({ href }) => href));
  return { name: await page.$eval(".book", ({ textContent }) => textContent), menu: urls.map((url) => url.replace(base, "")) };
}

test("the menu of each book has all of its pages, and none of the other book", () =>
  inTab(screens.desktop, async (page) => {
    const books = [
      { name: "Manual", first: "index.html", chapters: /^docs\/(use|operate|develop|reference)\/(?!index)[\w-]+\.html$/ },
      { name: "Contributors’ guide", first: "CONTRIBUTING.html", chapters: /^(docs\/internals\/(?!index)[\w-]+|ARCHITECTURE|client\/web\/DESIGN)\.html$/ },
    ];
    for (const { name, first, chapters } of books) {
      await page.goto(base + first);
      const shown = await shownBook(page);
      assert.equal(shown.name, name);
      const missing = files.filter((file) => chapters.test(file) && !shown.menu.includes(file));
      const foreign = shown.menu.filter((file) => guidePages.test(file) !== guidePages.test(first));
      assert.deepEqual({ missing, foreign }, { missing: [], foreign: [] });
      for (const file of shown.menu.filter((other) => other.endsWith(".html"))) {
        await page.goto(base + file);
        assert.deepEqual(await shownBook(page), shown, `${file} shows another book`);
      }
    }
  }));

test("a search for a word in both books finds only pages of the current book", () =>
  inTab(screens.desktop, async (page) => {
    for (const query of ["loudness", "recording", "standby"]) {
      for (const file of ["docs/use/host.html", "docs/adr/index.html"]) {
        const found = (await search(page, file, query)).map((url) => url.replace(base, ""));
        const foreign = found.filter((other) => guidePages.test(other) !== guidePages.test(file));
        assert.deepEqual(foreign, [], `a search for ${query} in ${file}`);
      }
    }
  }));

test("every page fits both screens, and its links, images and diagrams work", () =>
  inTab(screens.desktop, async (page, problems) => {
    const targets = new Set(files.map((file) => base + file));
    /** @type {Map<string, string>} */
    const referrers = new Map();
    for (const file of files.filter((name) => name.endsWith(".html"))) {
      await page.goto(base + file);
      const { ids, links, brokenImages, diagrams } = await page.evaluate(() => ({
        ids: [...document.querySelectorAll("[id]")].map(({ id }) => id),
        links: [...document.links].filter(({ origin }) => origin === location.origin).map(({ href }) => decodeURI(href)),
        brokenImages: [...document.images].filter((image) => !image.naturalWidth).map(({ src }) => src),
        diagrams: document.querySelectorAll(".mermaid").length,
      }));
      for (const id of ids) targets.add(`${base}${file}#${id}`);
      for (const link of links) referrers.set(link, file);
      for (const image of brokenImages) problems.push(`${file} cannot show ${image}`);
      if (diagrams) await page.waitForFunction((n) => document.querySelectorAll(".mermaid > svg:not([aria-roledescription=error])").length === n, {}, diagrams);
      for (const [screen, viewport] of Object.entries(screens)) {
        await page.setViewport(viewport);
        if ((await page.evaluate(() => document.documentElement.scrollWidth)) > viewport.width) problems.push(`${file} overflows on a ${screen}`);
      }
    }
    assert(referrers.size > 0);
    for (const [link, file] of referrers) if (!targets.has(link)) problems.push(`${file} has a broken link to ${link}`);
  }));

for (const [screen, size] of Object.entries(screens)) {
  const viewport = { ...size, isMobile: screen === "phone" };

  test(`${screen}: the menu leads to a page that shows the version`, () =>
    inTab(viewport, async (page) => {
      await page.goto(base);
      if (viewport.isMobile) await page.click("[popovertarget]");
      await screenshot(page, `${screen}-menu`);
      await Promise.all([page.waitForNavigation(), page.click("nav [open] a[href$='use/host.html']")]);
      assert.equal(page.url(), `${base}docs/use/host.html`);
      assert.equal(await page.$eval(".version", ({ textContent }) => textContent), readFileSync(`${root}VERSION`, "utf8").trim());
      await screenshot(page, `${screen}-page`);
    }));

  test(`${screen}: the menu of each book leads to the other`, () =>
    inTab(viewport, async (page) => {
      await page.goto(`${base}docs/use/host.html`);
      for (const { id, name, index } of [
        { id: "guide", name: "Contributors’ guide", index: "docs/internals/index.html" },
        { id: "manual", name: "Manual", index: "docs/index.html" },
      ]) {
        if (viewport.isMobile) await page.click("[popovertarget]");
        await screenshot(page, `${screen}-menu-to-${id}`);
        await Promise.all([page.waitForNavigation(), page.click(".other-book")]);
        assert.equal(page.url(), base + index);
        assert.equal((await shownBook(page)).name, name);
        await screenshot(page, `${screen}-${id}`);
      }
    }));

  for (const [query, wanted] of Object.entries(searches)) {
    test(`${screen}: a search for ${query} has the right page among the first three`, (t) =>
      inTab(viewport, async (page) => {
        const urls = await search(page, "docs/quickstart.html", query);
        await screenshot(page, `${screen}-${query}`);
        t.diagnostic(urls.join(" ").replaceAll(base, ""));
        const rank = urls.slice(0, 3).findIndex((url) => wanted.test(url));
        assert(rank >= 0, `none of the first three results matches ${wanted}`);
        const links = await page.$$(result);
        await Promise.all([page.waitForNavigation(), links[rank]?.click()]);
        assert.match(page.url(), wanted);
      }));
  }
}
