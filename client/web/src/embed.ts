// The script of the embedded player (node/webserver/embedding). It works in a sandboxed iframe, without an origin or storage.
import type { Room, RoomState, View } from "./client/client.ts";
import { connect } from "./client/client.ts";
import { fetchCached } from "./client/core/cached.ts";
import { isPrivate, placeOf } from "./client/core/place.ts";
import { Problem } from "./client/core/problem.ts";
import type { Head } from "./client/core/segments.ts";
import { urlOf, viewOf } from "./client/core/segments.ts";
import { asView } from "./client/core/view.ts";
import { setsVolume, playsLive } from "./client/media/platform.ts";
import type { CaptionWords } from "./embed-captions.ts";
import { EmbedCaptions } from "./embed-captions.ts";
import type { Card } from "./client/core/embed-card.ts";
import { CardSource, inLocalTime, withCachedHost } from "./client/core/embed-card.ts";
import { EmbedLanguage } from "./embed-language.ts";
import { EmbedReplay } from "./embed-replay.ts";
import { showSpotlight } from "./embed-spotlight.ts";
import "./import-part.ts";
import { guardTaps } from "./ui/shared/taps.ts";

/**
 * How often an idle player polls the room's state. Idle players poll instead of keeping an event stream open, because a
 * popular page can have very many of them.
 */
const pollMs = 15_000;
/** When a room ends, its connected players ask for the replay at random times within this window. */
const endJitterMs = 10_000;
/** How many names fit in the status line. */
const namesMax = 6;

const { card: first = "{}", words = "{}" } = document.body.dataset;
const says = JSON.parse(words) as CaptionWords &
  Record<"listen" | "pause" | "delayed" | "bot" | "voices" | "attendance" | "noInterpreter" | "unsupported" | "locked" | "refused", string> &
  Record<"ended" | "inLine" | "retrying" | "disconnected", string>;
const place = placeOf(location.href);
const mediaSession = new URLSearchParams(location.search).get("media-session") !== "false";
const source = new CardSource(location.href);
const heading = document.querySelector("h1");
const link = document.querySelector<HTMLAnchorElement>("#open");
const controls = document.querySelector<HTMLElement>("#controls");
const button = document.querySelector("button");
const status = document.querySelector<HTMLElement>("[role=status]");
const goLive = document.querySelector<HTMLButtonElement>("#go-live");
const volume = document.querySelector<HTMLInputElement>("input[type=range]");

let card = JSON.parse(first) as Card;

const captions = new EmbedCaptions(says, open, () => playing || stop());
const languages = new EmbedLanguage();
const access = new URLSearchParams({ ...(place.invitation && { key: place.invitation }), ...(place.token && { token: place.token }) });
const replay = new EmbedReplay({
  api: () => source.api.of(card.room),
  languages,
  words: says,
  urlOf: (file) => `${source.base}/v1/rooms/${card.room}/${file}?${isPrivate(card.room) ? access : ""}`.replace(/\?$/, ""),
  failed: () => void poll(),
});

let cdn = document.body.dataset["cdn"] ?? ""; // set while the player avoids the nodes, because the mesh was full when it loaded
let room: Room | undefined; // open during playback and while captions are on
let playing = false; // the user has started playback
let refusal = ""; // why playback has stopped; shown until the room's state or lock changes
let wasLive = false; // room has played since the last call to play

/** describe shows the room's status. The host's name in it is between isolates, and must not be translated. */
function describe(): void {
  const parts = card.status.split(/[\u2068\u2069]/).map((part, i) => (i % 2 === 1 ? named(part, false) : inLocalTime(part)));
  const text = parts.map((part) => (typeof part === "string" ? part : part.textContent)).join("");
  if (status?.textContent !== text || status.querySelector("strong")) status?.replaceChildren(...parts); // screen readers announce every change
}

function showTitle(title: string): void {
  if (heading && heading.textContent !== title) document.title = heading.textContent = title;
}

/** render shows a card, with the controls that its state allows. */
function render(current: Card): void {
  const moves = current.room !== card.room;
  const ends = card.state === "live" && (current.state !== "live" || moves);
  if (status && !playing) status.setAttribute("aria-live", current.state === card.state ? "off" : "polite"); // a new count is no news
  if (moves) replay.hide();
  if (moves || current.state !== card.state || current.locked !== card.locked) refusal = "";
  card = current;
  if (ends) {
    captions.follow(undefined);
    stop();
    showSpotlight({});
    languages.update();
  }
  showTitle(card.title);
  if (link) Object.assign(link, { href: card.link, hidden: card.link === "" });
  if (controls) controls.hidden = card.state !== "live";
  if (card.playable) replay.show();
  else replay.hide();
  if (!playing && !refusal) describe();
}

/** open returns the room, and connects to it if necessary. */
function open(): Room {
  if (room) return room;
  const { base } = source;
  // The player cannot speak, so a private room's token must not put its user on stage.
  const opened = connect(`${base}/r/${card.room}${location.search}`, { applyRole: false, catchUp: true, mediaSession, language: languages.wanted, cdn });
  room = opened;
  opened.setVolume(volume?.valueAsNumber ?? 1);
  opened.on("change", (state) => room === opened && show(state));
  languages.onChange = (language) => room?.setLanguage(language);
  if (cdn) return opened;
  // The client fails over only once it has reached a node, and this one may have failed since the last poll.
  void source.card().then(() => {
    if (room !== opened || source.base === base || opened.state.room) return;
    room = undefined;
    opened.close();
    captions.follow(open());
    if (playing) play(open());
  });
  return opened;
}

/** play starts or resumes playback, and shows the reason if that fails. It must be called during a user gesture. */
function play(opened: Room): void {
  playing = true;
  status?.removeAttribute("aria-live");
  wasLive = opened.state.phase === "live";
  opened.listen().catch((error: unknown) => {
    if (room !== opened || !playing || (error instanceof DOMException && error.name === "AbortError")) return; // it was stopped in the meantime
    const locked = opened.state.room?.locked ?? card.locked;
    stop(explain(error, locked));
  });
}

function explain(error: unknown, locked: boolean): string {
  if (!playsLive()) return says.unsupported;
  if (locked) return says.locked;
  if (error instanceof Problem && error.final) return says.refused;
  return says.disconnected;
}

/** stop stops playback. It also disconnects, unless captions are on. reason replaces the room's status. */
function stop(reason = ""): void {
  playing = false;
  refusal = reason;
  if (captions.on) room?.stop();
  else {
    room?.close();
    room = undefined;
  }
  if (button) button.textContent = says.listen;
  if (goLive) goLive.hidden = true;
  if (reason && status) status.textContent = reason;
  else describe();
}

/** update shows a live room's title, question and poll, and offers the room's captions and audio languages. */
function update(view: View): void {
  showTitle(view.title);
  showSpotlight(view);
  captions.update(view);
  languages.update(view.interpretation?.languages);
}

/** show lists the people on stage and highlights the active speakers. */
function show({ phase, gone, people, bots, channels, language, needsTap, delayed, behind, position, room: view }: RoomState): void {
  if (!room || !button || !status) return;
  if (view?.state === "ended" || gone === "unknown" || gone === "erased") {
    render({ ...card, state: "ended", status: gone ? says.refused : says.ended });
    return void setTimeout(() => void poll(), Math.random() * endJitterMs);
  }
  if (view) update(view);
  if (goLive) goLive.hidden = behind === 0;
  if (!playing) return;
  if (phase === "preview" && !needsTap && wasLive) {
    if (view?.locked)
      status.textContent = says.locked; // the client resumes after the unlock
    else stop(); // the system's media controls have stopped it
    return;
  }
  wasLive ||= phase === "live";
  document.body.dataset["phase"] = phase;
  button.textContent = needsTap ? says.listen : says.pause;
  if (position > 0) status.textContent = says.inLine.replace("{}", String(position));
  else if (phase === "connecting" || phase === "reconnecting") status.textContent = says[phase];
  else if (behind > 0) status.textContent = says.delayed;
  else if (people.length > 0)
    status.replaceChildren(
      ...people.slice(0, namesMax).flatMap(({ name, speaking, bot }, i) => [i === 0 ? "" : " · ", named(name, speaking), bot ? ` (${says.bot})` : ""]),
      people.length > namesMax ? " …" : "",
    );
  else describe();
  if (delayed && phase === "live" && behind === 0) status.append(` · ${says.delayed}`);
  if (channels.some((channel) => channel.language === language && !channel.onAir)) status.append(` · ${says.noInterpreter}`);
  if (view?.attendance && place.token) status.append(document.createElement("br"), says.attendance);
  const receivers = bots.filter(({ separateVoices }) => separateVoices);
  if (receivers.length > 0)
    status.append(
      document.createElement("br"),
      says.voices,
      ...receivers.slice(0, namesMax).flatMap(({ user, name }, i) => [i === 0 ? " " : ", ", named(name || user, false)]),
      receivers.length > namesMax ? " …" : "",
    );
}

function named(name: string, speaking: boolean): HTMLElement {
  const element = document.createElement(speaking ? "strong" : "span");
  element.dir = "auto";
  element.translate = false;
  element.textContent = name;
  return element;
}

/** poll brings the player up to date while it does not play the room. It keeps what is shown if no node responds. fresh skips the card. */
async function poll(fresh = false): Promise<void> {
  const connected = () => Boolean(room?.state.room);
  if ((connected() && (playing || cdn)) || (document.visibilityState === "hidden" && !replay.playing)) return;
  if (cdn) {
    const head = await fetchCached<Head>(urlOf(cdn, card.room, "live.json"));
    if (head?.locked) return void (status && (status.textContent = says.locked));
    const cached = viewOf(head);
    if (cached?.state === "live") {
      update(asView(cached));
      return render(withCachedHost(card, asView(cached)));
    }
    cdn = "";
  }
  const current = fresh ? undefined : await source.card(replay.playing ? card.room : undefined);
  if (current && (current.room === card.room || current.state === "" || !(playing || replay.playing))) render(current); // playback may have started meanwhile
  const view = card.state === "live" && !connected() ? await source.api.room(card.room).catch(() => undefined) : undefined;
  if (view?.state === "live" && view.id === card.room && card.state === "live") update(view);
  if (card.state !== "") void source.learn(card.room);
}

guardTaps();
render(card);

/** WordPress blocks links in embeds, so its script (wp-embed.js) must be asked to open them. */
const secret = /secret=([\w-]+)/.exec(location.hash)?.[1];
const post = (message: string, value: string | number) => parent.postMessage({ message, value, secret }, "*");
if (secret !== undefined) {
  post("height", Math.max(document.documentElement.scrollHeight, 160));
  document.addEventListener("click", (event) => {
    const clicked = event.target instanceof Element ? event.target.closest("a") : null;
    if (!clicked) return;
    event.preventDefault();
    post("link", clicked.href);
  });
}

button?.addEventListener("click", () => {
  if (!playing || room?.state.needsTap) play(open());
  else stop();
});
goLive?.addEventListener("click", () => room?.goLive());
if (!setsVolume()) volume?.remove();
volume?.addEventListener("input", () => room?.setVolume(volume.valueAsNumber));
setInterval(() => void poll(), pollMs);
document.addEventListener("visibilitychange", () => void poll());
// The card does not say whether a live room has captions or interpretation, and a user who needs them should not wait for the first poll.
void poll(true);
