// The script of the embedded player (node/webserver/embedding). It works in a sandboxed iframe, without an origin or storage.
import type { Room, RoomState, View } from "./client/client.ts";
import { connect } from "./client/client.ts";
import { Api } from "./client/core/api.ts";
import { placeOf } from "./client/core/place.ts";
import { setsVolume, playsLive } from "./client/media/platform.ts";
import type { CaptionWords } from "./embed-captions.ts";
import { EmbedCaptions } from "./embed-captions.ts";
import { EmbedLanguage } from "./embed-language.ts";
import { attachReplay } from "./embed-replay.ts";
import { showSpotlight } from "./embed-spotlight.ts";

/**
 * How often an idle player polls the room's state. Idle players poll instead of keeping an event stream open, because a
 * popular page can have very many of them.
 */
const pollMs = 15_000;
/** When a room starts or ends, its players reload at random times within this window. */
const reloadJitterMs = 10_000;
/** How many names fit in the status line. */
const namesMax = 6;

const { room: id = "", state: shown = "", words = "{}" } = document.body.dataset;
const says = JSON.parse(words) as CaptionWords &
  Record<"listen" | "pause" | "delayed" | "bot" | "voices" | "attendance" | "noInterpreter" | "unsupported", string>;
const own = new URL(location.href).origin; // in a sandbox location.origin is "null"
const place = placeOf(location.href);
const mediaSession = new URLSearchParams(location.search).get("media-session") !== "false";
const node = new Api({ base: () => own, key: () => place.invitation, token: () => place.token ?? undefined });
const button = document.querySelector("button");
const status = document.querySelector<HTMLElement>("[role=status]");
const goLive = document.querySelector<HTMLButtonElement>("#go-live");
const volume = document.querySelector<HTMLInputElement>("input[type=range]");
/** The room's description from the node. The host's name in it is between isolates, and must not be translated. */
const described = (status?.textContent ?? "").split(/[\u2068\u2069]/);
const describe = () => status?.replaceChildren(...described.map((part, i) => (i % 2 === 1 ? named(part, false) : part)));
describe();

const captions = new EmbedCaptions(says, open, () => playing || stop());
const languages = new EmbedLanguage();

let room: Room | undefined; // open during playback and while captions are on
let playing = false; // the user has started playback
let wasLive = false; // room has played since the last call to play

/** open returns the room, and connects to it if necessary. */
function open(): Room {
  if (room) return room;
  // The player cannot speak, so a private room's token must not put its user on stage.
  const opened = connect(`${own}/r/${id}${location.search}`, { applyRole: false, catchUp: true, mediaSession, language: languages.wanted });
  room = opened;
  opened.setVolume(volume?.valueAsNumber ?? 1);
  opened.on("change", show);
  return opened;
}

/** play starts or resumes playback, and shows the reason if that fails. It must be called during a user gesture. */
function play(opened: Room): void {
  playing = true;
  wasLive = opened.state.phase === "live";
  opened.listen().catch((error: unknown) => {
    if (room !== opened || !playing || (error instanceof DOMException && error.name === "AbortError")) return; // it was stopped in the meantime
    stop();
    if (status) status.textContent = !playsLive() ? says.unsupported : error instanceof Error ? error.message : String(error);
  });
}

/** stop stops playback. It also disconnects, unless captions are on. */
function stop(): void {
  playing = false;
  if (captions.on) room?.stop();
  else {
    room?.close();
    room = undefined;
  }
  if (button) button.textContent = says.listen;
  if (goLive) goLive.hidden = true;
  describe();
}

/** update shows the current question and poll, and offers the room's captions and audio languages. */
function update(view: View): void {
  showSpotlight(view);
  captions.update(view);
  languages.update(view.interpretation?.languages);
}

/** show lists the people on stage and highlights the active speakers. */
function show({ phase, people, bots, channels, language, needsTap, delayed, behind, room: view }: RoomState): void {
  if (!room || !button || !status) return;
  if (view && view.state !== shown) return reload();
  if (view) update(view);
  if (goLive) goLive.hidden = behind === 0;
  if (!playing) return;
  if (phase === "preview" && !needsTap && wasLive) return stop(); // stopped by the system's media controls
  wasLive ||= phase === "live";
  document.body.dataset["phase"] = phase;
  button.textContent = needsTap ? says.listen : says.pause;
  if (phase === "connecting" || phase === "reconnecting") status.textContent = says[phase];
  else if (delayed || behind > 0) status.textContent = says.delayed;
  else if (people.length > 0)
    status.replaceChildren(
      ...people.slice(0, namesMax).flatMap(({ name, speaking, bot }, i) => [i === 0 ? "" : " · ", named(name, speaking), bot ? ` (${says.bot})` : ""]),
      people.length > namesMax ? " …" : "",
    );
  else describe();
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

/** reload reloads the player after the room has started or ended. */
function reload(): void {
  room?.close();
  room = undefined;
  stop();
  setTimeout(() => location.reload(), Math.random() * reloadJitterMs);
}

/** poll checks the room's state while the player is not connected. */
async function poll(): Promise<void> {
  if (room || document.visibilityState === "hidden") return;
  try {
    const view = await node.room(id);
    update(view);
    if (view.state !== shown) location.reload();
  } catch {
    // the next poll retries
  }
}

/** WordPress blocks links in embeds, so its script (wp-embed.js) must be asked to open them. */
const secret = /secret=([\w-]+)/.exec(location.hash)?.[1];
const post = (message: string, value: string | number) => parent.postMessage({ message, value, secret }, "*");
if (secret !== undefined) {
  post("height", Math.max(document.documentElement.scrollHeight, 160));
  document.addEventListener("click", (event) => {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    if (!link) return;
    event.preventDefault();
    post("link", link.href);
  });
}

button?.addEventListener("click", () => {
  if (!playing || room?.state.needsTap) play(open());
  else stop();
});
goLive?.addEventListener("click", () => room?.goLive());
if (!setsVolume()) volume?.remove();
volume?.addEventListener("input", () => room?.setVolume(volume.valueAsNumber));
languages.onChange((language) => room?.setLanguage(language));
if (shown === "ended") {
  const recorded = document.querySelector("audio");
  if (recorded) void attachReplay(recorded, node.of(id), languages, says.unsupported);
} else setInterval(() => void poll(), pollMs);
// The page does not say whether the room has captions or interpretation, and a user who needs them should not wait for the first poll.
if (shown === "live")
  void node.room(id).then(
    (view) => update(view),
    () => undefined,
  );
