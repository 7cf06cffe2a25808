// The random walk's checks of the page's five rules. They follow walk.js, layout.js and calm.js.
(() => {
  const { shown, plain, nameOf } = walk;

  /** sends reports whether a connection to a node carries audio. The fake microphone is never silent. */
  async function sends() {
    const senders = walk.peers.filter((peer) => peer.connectionState === "connected").flatMap((peer) => peer.getSenders());
    const reports = await Promise.all(senders.filter(({ track }) => track?.enabled && track.readyState === "live").map((sender) => sender.getStats()));
    return reports.some((report) => [...report.values()].some(({ type, audioLevel }) => type === "media-source" && audioLevel > 0.001));
  }

  async function* microphone() {
    const sending = await sends();
    const buttons = shown(".mic-button.open");
    if (sending && !buttons.some((e) => !e.disabled && walk.reachable(e))) yield { text: "the microphone sends, but no button can mute it" };
    if (!sending && buttons.some((e) => e.textContent.includes("You are live"))) yield { text: "the user seems live, but nothing is sent", slow: true };
  }

  /** taps checks the second tap of a pair. Whatever the first tap has put under the finger is younger than the time between the two. */
  function* taps() {
    const [first, second] = walk.taps;
    if (!second?.acted || second.field || second.time - first.time >= 500) return;
    if (second.control === first.control && second.meaning === first.meaning) return;
    if (/^Mute( myself)?$/.test(second.meaning) || second.control.closest(".reactions")) return; // these never wait
    yield { text: `the second tap on "${first.meaning}" pressed "${second.meaning}"`, final: true };
  }

  /** progress lists what the page is still waiting for. */
  function* progress() {
    if (!navigator.onLine) return;
    for (const { what } of walk.pending) yield { text: `the page waits for ${what}`, slow: true };
    const waiting = /(Connecting|Reconnecting|Loading[\w ]*|Allow microphone access)…/.exec(document.body.innerText);
    if (waiting) yield { text: `the page says ${waiting[0]}`, slow: true };
  }

  function* rawValues() {
    const labels = shown("[aria-label], [title]").flatMap((e) => [e.ariaLabel, e.title]);
    const words = [document.title, document.body.innerText, ...labels].join("\n").replace(/\S+:\/\/\S+/g, ""); // a link may contain an ID
    const raw = /\bg_[a-z0-9]{6,}|\bundefined\b|\bNaN\b|\[object |\{[a-z]+\}|Invalid Date/.exec(words);
    if (raw) yield { text: `the page shows the raw value ${raw[0]}` };
  }

  function* counts() {
    const lists = [[".crowd", ".face"], [".queue:has(.queue-head)", ":scope > ol > li"], ["section.live", ".rooms > li"]];
    for (const [selector, items] of lists) {
      const section = document.querySelector(selector);
      if (!section?.querySelector(".count") || section.querySelector("ul:hover, ul :focus-visible")) continue; // a list keeps its rows while it is in use
      const [count, listed] = [Number(section.querySelector(".count").textContent), section.querySelectorAll(items).length];
      const partial = selector === ".crowd"; // its count includes speakers, and listeners who hide from the list
      if (listed > count || (listed < count && !partial)) yield { text: `${selector} lists ${listed > count ? "more" : "fewer"} than it counts`, slow: true };
    }
  }

  /** state compares a live room's screen with the room as the API returns it. */
  function* state(room, me) {
    if (!navigator.onLine || !document.querySelector(".inside")) return;
    const differs = (what, here, there) => (here === there ? [] : [{ text: `${what} is ${here} on the page, and ${there} in the room`, slow: true }]);
    yield* differs("the state", "live", room.state);
    yield* differs("the title", plain(document.querySelector(".inside h1").textContent), room.title);
    const tiles = new Map([...document.querySelectorAll(".stage [data-user]")].map((e) => [e.dataset.user, e]));
    for (const [user, { name, muted, away }] of Object.entries(room.participants)) {
      const tile = tiles.get(user);
      tiles.delete(user);
      if (away || room.interpretation?.interpreters[user]) continue;
      yield* differs("a speaker", tile && `${plain(tile.querySelector(".person-name").textContent)}, muted: ${tile.dataset.muted}`, `${name}, muted: ${muted}`);
    }
    yield* differs("the number of further speakers", tiles.size, 0);
    const action = document.querySelector(".dock .act-label")?.textContent;
    if (action === "Ask to speak" || action === "Lower hand") yield* differs("the raised hand", action === "Lower hand", me in room.requests);
    const queue = document.querySelector(".queue-head .count");
    if (queue) yield* differs("the length of the queue", Number(queue.textContent), Object.keys(room.requests).length);
  }

  function* typedText() {
    for (const field of walk.fields()) {
      const typed = walk.typed.get(walk.keyOf(field));
      if (typed !== undefined && field.value !== typed) yield { text: `the text that was typed into "${walk.keyOf(field)}" is lost` };
    }
  }

  function* screenReader() {
    if (!walk.scope().querySelector("[role=status], [aria-live]")) yield { text: "the screen has no live region" };
    const unnamed = shown("button, a[href], summary, select, input, textarea").filter((e) => nameOf(e) === "");
    for (const e of unnamed) yield { text: `a control has no name: ${e.cloneNode().outerHTML}` };
  }

  function* layout() {
    for (const problem of unreadable()) yield { text: problem.replace(/\d+/g, "#") };
  }

  let changed = true; // since the checks of the text last passed
  new MutationObserver(() => (changed = true)).observe(document, { subtree: true, childList: true, characterData: true, attributeFilter: ["class", "open"] });
  const transparent = { font: "Noto Sans", size: 100 }; // setFont also turns off painting, which is the slowest step
  walk.paint = (on) => (on ? resetFont() : setFont(transparent));
  walk.paint(false);

  /**
   * violations lists what is wrong now. A slow violation can be caused by the network or by a busy machine. A final one is an event, and cannot go away.
   */
  walk.violations = async (room, me) => {
    if (!document.querySelector("#app > *")) return [{ rule: 3, text: `the app is not shown at ${location.pathname}`, slow: true }];
    const [raw, unread] = changed ? [[...rawValues()], [...screenReader(), ...layout()]] : [[], []];
    changed = raw.length + unread.length > 0;
    const rules = [await Array.fromAsync(microphone()), taps(), progress(), [...raw, ...counts(), ...state(room, me)], [...typedText(), ...unread]];
    return rules.flatMap((found, i) => [...found].map((violation) => ({ rule: i + 1, ...violation })));
  };
})();
