// The checks of calm_test.go. They follow layout.js.
(() => {
  const box = (e) => e.getBoundingClientRect();
  const nameOf = (e) => `"${(e.getAttribute("aria-label") || e.textContent || e.tagName).trim().slice(0, 40)}"`;
  const dialog = () => [...document.querySelectorAll("dialog[open]")].at(-1);
  const shown = (selector, part = dialog() ?? document) =>
    [...part.querySelectorAll(selector)].filter((e) => e.checkVisibility() && !e.closest(".hidden, svg"));
  const intersect = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 1;

  /** tap clicks the first enabled control with that name in the topmost dialog or the page, and reports whether there is one. */
  window.tap = (name) => {
    const control = shown("button:enabled, summary").find((e) => e.getAttribute("aria-label")?.startsWith(name) || e.textContent.includes(name));
    control?.click();
    return control !== undefined;
  };

  navigator.share = () => Promise.resolve(); // phones have it, and so show another button

  /** uncovered reports whether all of an element is on the screen, without scrolling. */
  window.uncovered = (e) => {
    const r = box(e);
    const inside = r.top >= 0 && r.left >= 0 && r.right <= innerWidth + 1 && r.bottom <= visualViewport.height + 1;
    return inside && [r.top + 2, r.bottom - 2].every((y) => e.contains(document.elementFromPoint(r.x + r.width / 2, y)));
  };

  /** overlaps compares the controls that scroll together. */
  function overlaps() {
    const layers = ".dock, .player, .sheet-head, .sheet-body, .people"; // a sheet's content scrolls under its header
    const controls = shown("button, a[href], input, select, textarea, summary").map((e) => ({ e, r: box(e), layer: e.closest(layers) }));
    return controls.flatMap((a, i) =>
      controls.slice(i + 1).filter((b) => a.layer === b.layer && !a.e.contains(b.e) && intersect(a.r, b.r))
        .map((b) => `${nameOf(a.e)} overlaps ${nameOf(b.e)}`));
  }

  /** isClipped reports whether a text extends beyond its button, the screen or a clipping box, without an ellipsis or a way to scroll. */
  function isClipped(label) {
    const range = new Range();
    range.selectNodeContents(label);
    const r = range.getBoundingClientRect(), slack = parseFloat(getComputedStyle(label).fontSize) / 2; // a font is taller than its line
    for (let e = label; e; e = e.parentElement) {
      const style = getComputedStyle(e), b = box(e), scrolls = style.overflowY === "auto";
      if (style.clipPath !== "none" || style.textOverflow === "ellipsis" || style.webkitLineClamp !== "none" || e.matches(".pins")) return false;
      if (style.overflowX === "visible" && !e.matches("button, html")) continue;
      if (r.left < b.left - 1 || r.right > b.right + 1 || (!scrolls && (r.top < b.top - slack || r.bottom > b.bottom + slack))) return true;
      if (scrolls) return false;
    }
    return false;
  }

  /** unreadable lists the texts that are clipped, and the words that are broken. */
  window.unreadable = () => {
    const labels = shown(":not(select, option, textarea)").filter((e) => e.childElementCount === 0 && e.textContent.trim() !== "");
    return [...labels.filter(isClipped).map((e) => `${nameOf(e)} is clipped`), ...brokenWords()];
  };

  /** hiddenButtons lists the buttons of a dialog's footer that are not on the screen. */
  window.hiddenButtons = () => shown(".sheet-foot :is(button, a), .own-microphone").filter((e) => !uncovered(e)).map((e) => `${nameOf(e)} is off the screen`);

  /** withKeyboard runs a check while only the visual viewport is smaller, as it is with an on-screen keyboard. */
  window.withKeyboard = (check) => {
    Object.defineProperty(visualViewport, "height", { configurable: true, value: innerHeight - 300 });
    visualViewport.dispatchEvent(new Event("resize"));
    const problems = check();
    delete visualViewport.height;
    visualViewport.dispatchEvent(new Event("resize"));
    return problems.map((problem) => `${problem} with the keyboard`);
  };

  /** hiddenWhileTyping is hiddenButtons with the keyboard open, if the dialog has a text field. */
  window.hiddenWhileTyping = () => (shown(":read-write").length > 0 ? withKeyboard(hiddenButtons) : []);

  window.findClutter = () => {
    scrollTo(0, 0);
    // Until the browser draws a card, it has only an estimated height, which its controls can exceed.
    for (const card of document.querySelectorAll(".rooms > li")) card.style.contentVisibility = "visible";
    const problems = [...overlaps(), ...unreadable()];
    if (shown(".notices > *, .note").length > 1) problems.push("several notices are displayed");
    if (dialog()) {
      problems.push(...shown(":scope > .sheet-body :is(.primary, .danger)").map((e) => `${nameOf(e)} is not in the footer`));
      const actions = shown(".sheet-body :is(.plain, select, [role=switch])").filter((e) => !e.closest(".more-options"));
      if (shown(".stack, .host-actions").length > 0 && actions.length > 6) problems.push(`the sheet has ${actions.length} actions`);
      if (!uncovered(shown(".sheet-close")[0] ?? dialog())) problems.push("the close button is off the screen");
      return [...problems, ...hiddenButtons(), ...withKeyboard(hiddenButtons)];
    }
    const essential = shown(".player button, .joined .person, .queue li:first-child .primary, .dock .act, .consent .plain");
    const shortened = shown(".mic-button .act-label").filter((e) => e.scrollWidth > e.clientWidth);
    return [...problems, ...[...essential.filter((e) => !uncovered(e)), ...shortened].map((e) => `${nameOf(e)} is not fully visible`)];
  };

  /** detectsClutter breaks the layout in three ways, and reports whether the checks notice each. */
  window.detectsClutter = () => {
    const broken = document.body.appendChild(document.createElement("dialog"));
    broken.className = "sheet-foot";
    for (const textContent of ["Overlapping", "Overlapped"]) {
      broken.appendChild(Object.assign(document.createElement("button"), { textContent })).style.cssText = "position: fixed; top: 200vh; left: 0; width: 20px";
    }
    broken.show();
    const found = findClutter().join();
    broken.remove();
    return ["overlaps", "is clipped", "is off the screen"].every((problem) => found.includes(problem));
  };
  return true;
})()
