// The probe of the random walk. It runs before the page's scripts, and observes only the document and the browser's APIs.
(() => {
  const walk = (window.walk = { pending: new Set(), refusals: [], peers: [], taps: [], typed: new Map(), speaks: false });
  const fields = "textarea:read-write, input:read-write";
  const controls = `button, a[href], summary, select, input[type=checkbox], input[type=radio], ${fields}`;

  delete window.PushManager; // a subscription would contact the browser's push service
  if (navigator.clipboard) navigator.clipboard.writeText = async () => undefined; // only one of the four windows has the focus

  /** scope returns the part of the document that the user can operate. */
  walk.scope = () => [...document.querySelectorAll("dialog[open]")].at(-1) ?? document.body;
  walk.shown = (selector, part = walk.scope()) => [...part.querySelectorAll(selector)].filter((e) => e.checkVisibility({ visibilityProperty: true }));
  walk.plain = (words) => words.replace(/[\u2066-\u2069\u200e\u200f]/g, "").replace(/\s+/g, " ").trim();
  walk.sheet = () => walk.plain(walk.scope().matches("dialog") ? (walk.scope().querySelector("h2")?.textContent ?? "") : "");

  /** nameOf returns a control's accessible name, without the parts that change while it keeps its meaning. */
  walk.nameOf = (e) => {
    const label = e.labels?.[0] ?? e.querySelector(".act-label, .own-microphone strong, .person-name, .card-title, .row-name, .request-name") ?? e;
    const short = label.cloneNode(true);
    for (const detail of short.querySelectorAll(".soft, [aria-hidden=true], select, textarea")) detail.remove();
    const name = walk.plain(e.ariaLabel || short.textContent || label.textContent || e.title);
    return e.matches(fields) ? name : name.replace(/\b\d+/g, "#");
  };
  walk.keyOf = (field) => `${walk.sheet()}: ${walk.nameOf(field)}`;
  walk.fields = () => walk.shown(fields);

  /** reachable reports whether a tap on the centre of a control hits it. */
  walk.reachable = (e) => {
    const { x, y } = centre(e);
    return e.contains(document.elementFromPoint(x, y));
  };

  function centre(e) {
    const r = e.getClientRects()[0] ?? new DOMRect();
    return { x: r.x + r.width / 2, y: r.y + r.height / 2 };
  }

  function track(what, work) {
    const entry = { what };
    walk.pending.add(entry);
    return work.finally(() => walk.pending.delete(entry));
  }

  // Requests

  const send = window.fetch;
  const feeds = new Map(); // by origin: the controller that ends the event feeds from that node
  let blocked = "";

  window.fetch = async (resource, init = {}) => {
    const { origin, pathname } = new URL(resource.url ?? resource, location.href);
    const method = init.method ?? "GET";
    const isFeed = pathname.endsWith("/events");
    if (origin === blocked && pathname.startsWith("/v1/")) throw new TypeError("Failed to fetch");
    if (/\/(ping|playback|hearing)$|\/edges/.test(pathname)) return send(resource, init); // these are not the result of a step
    if (isFeed) {
      feeds.set(origin, feeds.get(origin) ?? new AbortController());
      init = { ...init, signal: AbortSignal.any([init.signal, feeds.get(origin).signal].filter(Boolean)) };
    }
    const response = await track(`${method} ${pathname}`, send(resource, init));
    if (isFeed && response.ok) walk.node = origin;
    const closesSession = method === "DELETE" && /\/wh[ei]p\//.test(pathname);
    if (method !== "GET" && !closesSession) {
      if (/\/(requests|mute|approve|accept)/.test(pathname)) walk.speaks = true;
      // 422 is about typed text, and 429 is about the walk's speed.
      const { status } = response;
      if (status >= 400 && status < 500 && ![422, 429].includes(status)) walk.refusals.push(`${method} ${pathname}: ${status}`);
    }
    return response;
  };

  /** block makes the API of one node unreachable, or of none if origin is "". */
  walk.block = (origin) => {
    blocked = origin;
    feeds.get(origin)?.abort(new TypeError("network error"));
    feeds.delete(origin);
    return true;
  };

  let importPart;
  Object.defineProperty(window, "importPart", { get: () => importPart, set: (load) => (importPart = (path) => track(path, load(path))) });

  new MutationObserver((changes) => {
    for (const node of changes.flatMap((change) => [...change.addedNodes])) {
      if (node.matches?.(".note.trouble") && navigator.onLine) walk.refusals.push(walk.plain(node.textContent));
    }
  }).observe(document, { childList: true, subtree: true });

  // Media

  const capture = navigator.mediaDevices?.getUserMedia.bind(navigator.mediaDevices);
  if (capture) navigator.mediaDevices.getUserMedia = (constraints) => track("the microphone", capture(constraints));

  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(configuration) {
      super(configuration);
      walk.peers = [...walk.peers.filter((peer) => peer.signalingState !== "closed"), this];
    }
  };

  // Taps

  const hit = (e) => e?.closest?.(`${controls}, dialog`);
  const meaningOf = (e) => (e.matches("dialog") ? "the backdrop of a sheet" : walk.nameOf(e));

  // A tap has acted if its click reaches the control. This listener runs first, so it also sees the clicks that the page ignores.
  addEventListener("click", (event) => {
    const control = hit(event.target);
    if (event.detail === 0 || !control || (control.matches("dialog") && event.target !== control)) return;
    const tap = { control, meaning: meaningOf(control), field: control.matches(fields), time: event.timeStamp };
    walk.taps.push(tap);
    const acted = (reached) => {
      if (reached !== event) return;
      tap.acted = true;
      // Any other button may send or discard the form.
      if (control.matches("button:not(.sheet-close, .sheet-back)")) for (const field of walk.fields()) walk.typed.delete(walk.keyOf(field));
    };
    control.addEventListener("click", acted, { capture: true, once: true });
  }, true);

  // The walk's commands

  const staysInApp = (e) => !e.matches("a") || e.hasAttribute("download") || (e.origin === location.origin && e.target === "");
  const offered = () => walk.shown(controls).filter((e) => !e.disabled && staysInApp(e) && !e.closest(".hidden"));
  const find = (name) => offered().find((e) => walk.nameOf(e) === name);
  const kindOf = (e) => (e.matches(fields) ? "field" : e.matches("select") ? "select" : e.matches(".card, .player-room") ? "room" : "button");
  const optionsOf = (e) => [...(e.options ?? [])].filter((option) => !option.selected && !option.disabled).map((option) => option.text);

  walk.screen = () => ({
    controls: offered().map((e) => ({ name: walk.nameOf(e), kind: kindOf(e), options: optionsOf(e) })),
    sheet: walk.sheet(),
    inRoom: location.pathname.startsWith("/r/"),
    node: document.querySelector(".bar[data-node]") ? walk.node : "",
    canGoBack: navigation.canGoBack && (navigator.onLine || navigation.entries()[navigation.currentEntry.index - 1].sameDocument),
  });

  /** aim scrolls a control into view, and returns its centre. It returns null if there is no such control. */
  walk.aim = async (name) => {
    const control = find(name);
    if (!control) return null;
    if (!walk.reachable(control)) {
      control.scrollIntoView({ block: "center", inline: "center", behavior: "instant" });
      await walk.painted(); // the mouse hits what was last painted
    }
    walk.taps = [];
    walk.aimed = true;
    const { x, y } = centre(control);
    return { x, y, under: walk.reachable(control) ? "" : (document.elementFromPoint(x, y)?.outerHTML.slice(0, 80) ?? "the edge of the screen") };
  };

  walk.painted = () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(() => done(true))));

  walk.choose = (name, option) => {
    const select = find(name);
    if (!select) return false;
    select.selectedIndex = [...select.options].findIndex((each) => each.text === option);
    for (const type of ["input", "change"]) select.dispatchEvent(new Event(type, { bubbles: true }));
    return true;
  };

  walk.type = (name, words) => {
    const field = find(name);
    if (!field) return false;
    field.focus();
    field.select();
    document.execCommand("insertText", false, words);
    if (field.type !== "search") walk.typed.set(walk.keyOf(field), field.value);
    return true;
  };
})();
