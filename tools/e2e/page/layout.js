// Layout checks that layout_test.go runs in the page.
(() => {
  const controls = "button, a[href], input, select, textarea, summary";
  const sheet = new CSSStyleSheet(); // the page's Content Security Policy forbids style elements
  document.adoptedStyleSheets.push(sheet);
  const nextTask = () => new Promise((done) => { const { port1, port2 } = new MessageChannel(); port1.onmessage = done; port2.postMessage(0); });
  const painted = () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)));
  const nameOf = (e) => `${e.tagName.toLowerCase()} "${(e.getAttribute("aria-label") || e.labels?.[0]?.textContent || e.textContent).trim().slice(0, 40)}"`;

  /** setLanguage switches the page's language, as if the user had changed it in another tab. */
  window.setLanguage = async (language) => {
    localStorage.setItem("rotunda.language", language);
    dispatchEvent(new StorageEvent("storage", { key: "rotunda.language", newValue: language }));
    while (document.documentElement.lang !== language) await nextTask();
    await nextTask(); // wait for the translated text to render
    return true;
  };

  /** coveringElement returns the element that covers a control's center, or null. The control may have disappeared since it was listed. */
  function coveringElement(control) {
    const box = control.getClientRects()[0];
    if (!box) return null;
    const at = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2);
    return control.contains(at) ? null : at ?? document.documentElement;
  }

  /** coveredControls lists the controls whose center cannot be clicked. It scrolls them into view, except for those in the bottom bar. */
  async function coveredControls() {
    const found = [];
    const part = [...document.querySelectorAll("dialog[open]")].at(-1) ?? document;
    for (const control of part.querySelectorAll(controls)) {
      if (!control.checkVisibility({ visibilityProperty: true }) || control.getClientRects().length === 0) continue;
      let above = coveringElement(control);
      if (above && !control.closest(".dock, dialog")?.matches(".dock")) {
        // The page measures its bottom bar in the next frame after a change.
        const bar = document.querySelector(".dock, .player");
        if (bar && bar.clientHeight !== parseInt(document.documentElement.style.getPropertyValue("--bottom-bar"))) await painted();
        control.scrollIntoView({ block: "center", inline: "center", behavior: "instant" });
        above = coveringElement(control);
      }
      if (above) found.push(`${nameOf(control)} is covered by ${nameOf(above)} .${above.className}`);
    }
    return found;
  }

  /** barPositions returns the positions of the bottom bar's last two buttons, which are always present. */
  const barPositions = () => [...document.querySelectorAll(".dock-row > .round")].slice(-2).map((e) => { const { x, y } = e.getBoundingClientRect(); return `${Math.round(Math.min(x, innerWidth - x - 44))},${Math.round(y)}`; }).join(" ");

  /** countObscured counts the participants in the stage's first row that the bottom bar overlaps. In a replay, the play button must be in view instead. */
  function countObscured() {
    const people = [...document.querySelectorAll(document.querySelector(".replay") ? ".replay-play" : ".people .person")];
    const top = Math.min(...people.map((e) => e.getBoundingClientRect().top));
    const edge = document.querySelector(".dock")?.getBoundingClientRect().top ?? innerHeight;
    return people.map((e) => e.getBoundingClientRect()).filter((r) => r.top < top + 4 && r.bottom > edge + 1).length;
  }

  const positions = {}; // positions of the bar's buttons, keyed by viewport size and font size

  let font = { font: "", size: 100 };

  /** setFont sets the font family and the size in percent. It also makes the page transparent, because painting is the slowest step. */
  window.setFont = (next) => {
    font = next;
    sheet.replaceSync(`body, dialog, ::backdrop { opacity: 0 !important } :root { font-size: ${next.size}% !important } * { font-family: "${next.font}" !important }`);
    return true;
  };

  /** findProblems checks the current layout and returns a list of problems. */
  window.findProblems = async (width, height) => {
    scrollTo(0, 0);
    const problems = innerWidth === width && innerHeight === height ? [] : [`the viewport is ${innerWidth} × ${innerHeight}`];
    if (document.querySelector(".dock-row > .round") && !document.querySelector("dialog[open]")) {
      const key = `${innerWidth} × ${innerHeight}, ${font.size} %`;
      positions[key] ??= barPositions();
      if (positions[key] !== barPositions()) problems.push(`the bar has moved from ${positions[key]} to ${barPositions()}`);
    }
    const row = font.size === 100 && innerHeight >= 800 && [390, 1280].includes(innerWidth) ? countObscured() : 0;
    if (row > 0) problems.push(`${row} participants in the first row are covered by the bar`);
    return [...problems, ...(await coveredControls())];
  };

  /** brokenWords lists the words that are split across lines. A link, or a word that is nearly as wide as the screen, may be split. */
  window.brokenWords = () => {
    const found = new Set(), range = new Range();
    const texts = document.createTreeWalker([...document.querySelectorAll("dialog[open]")].at(-1) ?? document.body, NodeFilter.SHOW_TEXT);
    for (let text; (text = texts.nextNode()); ) {
      const parent = text.parentElement;
      range.selectNodeContents(text);
      if (range.getClientRects().length < 2 || text.data.includes("://") || parent.closest(".hidden, code")) continue;
      for (const { 0: word, index } of text.data.matchAll(/[\p{L}\p{M}]{2,}/gu)) {
        range.setStart(text, index);
        range.setEnd(text, index + word.length);
        const parts = [...range.getClientRects()].filter((r) => r.width > 0);
        if (new Set(parts.map((r) => r.top)).size < 2 || parts.reduce((sum, r) => sum + r.width, 0) > 0.7 * innerWidth) continue;
        found.add(`"${word}" is broken in ${parent.tagName.toLowerCase()} of .${parent.closest("[class]")?.className}`);
      }
    }
    return [...found];
  };

  /** resetFont undoes setFont. */
  window.resetFont = () => {
    sheet.replaceSync("");
    return true;
  };
  return true;
})()
