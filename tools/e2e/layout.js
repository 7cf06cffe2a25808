// What page_layout_test.go runs in the page.
(() => {
  const controls = "button, a[href], input, select, textarea, summary";
  const sheet = new CSSStyleSheet(); // the page's policy allows no style element
  document.adoptedStyleSheets.push(sheet);
  const turn = () => new Promise((done) => { const { port1, port2 } = new MessageChannel(); port1.onmessage = done; port2.postMessage(0); });
  const nameOf = (e) => `${e.tagName.toLowerCase()} "${(e.getAttribute("aria-label") || e.labels?.[0]?.textContent || e.textContent).trim().slice(0, 40)}"`;

  /** speaks has the page go over to a language, as it does when it is chosen in another tab. */
  window.speaks = async (language) => {
    localStorage.setItem("rotunda.language", language);
    dispatchEvent(new StorageEvent("storage", { key: "rotunda.language", newValue: language }));
    while (document.documentElement.lang !== language) await turn();
    await turn(); // what shows the words is drawn
    return true;
  };

  /** over is what lies over the middle of a control; null: nothing. */
  function over(control) {
    const box = control.getClientRects()[0];
    const at = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2);
    return control.contains(at) ? null : at ?? document.documentElement;
  }

  /** covered lists the controls whose middle cannot be pressed. What moves with the page may be scrolled to; the bar at the bottom may not need it. */
  function covered() {
    const found = [];
    const part = [...document.querySelectorAll("dialog[open]")].at(-1) ?? document;
    for (const control of part.querySelectorAll(controls)) {
      if (!control.checkVisibility({ visibilityProperty: true }) || control.getClientRects().length === 0) continue;
      let above = over(control);
      if (above && !control.closest(".dock, dialog")?.matches(".dock")) {
        control.scrollIntoView({ block: "center", inline: "center", behavior: "instant" });
        above = over(control);
      }
      if (above) found.push(`${nameOf(control)} lies under ${nameOf(above)} .${above.className}`);
    }
    return found;
  }

  /** bar is where the last three buttons of the bar are, which are always there. */
  const bar = () => [...document.querySelectorAll(".dock-row > .round")].slice(-3).map((e) => { const { x, y } = e.getBoundingClientRect(); return `${Math.round(Math.min(x, innerWidth - x - 44))},${Math.round(y)}`; }).join(" ");

  /** hidden lists who is in the first row of the stage and not wholly above the bar. */
  function hidden() {
    const people = [...document.querySelectorAll(".people .person")];
    const top = Math.min(...people.map((e) => e.getBoundingClientRect().top));
    const edge = document.querySelector(".dock")?.getBoundingClientRect().top ?? innerHeight;
    return people.map((e) => e.getBoundingClientRect()).filter((r) => r.top < top + 4 && r.bottom > edge + 1).length;
  }

  const places = {}; // of the bar's buttons, by size of screen and letters

  let letters = { font: "", size: 100 };

  /** write has the page written in a font, with letters of a size in percent. It is laid out and not painted, which would take longest. */
  window.write = (next) => {
    letters = next;
    sheet.replaceSync(`body, dialog, ::backdrop { opacity: 0 !important } :root { font-size: ${next.size}% !important } * { font-family: "${next.font}" !important }`);
    return true;
  };

  /** look looks at the screen as it is now, and lists what is wrong. */
  window.look = (width, height) => {
    scrollTo(0, 0);
    const wrong = innerWidth === width && innerHeight === height ? [] : [`the screen has ${innerWidth} × ${innerHeight}`];
    if (document.querySelector(".dock-row > .round") && !document.querySelector("dialog[open]")) {
      const key = `${innerWidth} × ${innerHeight}, ${letters.size} %`;
      places[key] ??= bar();
      if (places[key] !== bar()) wrong.push(`the bar has moved from ${places[key]} to ${bar()}`);
    }
    const row = letters.size === 100 && innerHeight >= 800 && [390, 1280].includes(innerWidth) ? hidden() : 0;
    if (row > 0) wrong.push(`${row} people of the first row lie under the bar`);
    return [...wrong, ...covered()];
  };

  /** plain has the letters as they were. */
  window.plain = () => {
    sheet.replaceSync("");
    return true;
  };
  return true;
})()
