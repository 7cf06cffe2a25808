// The replay of the embedded player (see embed.ts).
import { countPlay } from "./client/core/plays.ts";
import { answers } from "./client/core/answers.ts";
import { Problem } from "./client/core/problem.ts";
import type { Recorded } from "./client/core/recorded.ts";
import { placeOfMoment, placeOfPassage } from "./client/core/recorded.ts";
import type { RoomApi } from "./client/core/room-api.ts";
import { replayFormats } from "./client/media/replay-formats.ts";
import type { EmbedLanguage } from "./embed-language.ts";

const files = { opus: "recording.opus", m4a: "recording.m4a", mp3: "recording/files/replay.mp3" };

/** The first retry after a failed load comes after one to two times this delay. The player's polls make the later ones. */
const retryMs = 2_000;

interface Options {
  /** api returns the routes of the player's current room. */
  api: () => RoomApi;
  languages: EmbedLanguage;
  words: Record<"unsupported" | "refused" | "retrying", string>;
  /** urlOf returns the URL of one of the room's files at the current node. */
  urlOf: (file: string) => string;
  /** failed is called when playback fails, which may mean that the node or the replay is gone. */
  failed: () => void;
}

/** EmbedReplay plays the moment or passage that the URL selects, and offers the recording's languages. */
export class EmbedReplay {
  readonly #place = document.querySelector<HTMLElement>("#replay")!;
  readonly #options: Options;
  #audio: HTMLAudioElement | undefined; // set while the replay is shown or loads
  #retried = false;
  #answered = false; // the last load failed although the node answered

  constructor(options: Options) {
    this.#options = options;
  }

  get playing(): boolean {
    return this.#audio?.paused === false;
  }

  /** show shows the replay. If the node has changed or playback has failed, it loads the audio again and keeps the position. */
  show(): void {
    const audio = this.#audio;
    if (!audio) return void this.#load();
    if (audio.currentSrc === "") return;
    const { origin, pathname, search } = new URL(audio.currentSrc);
    const current = new URL(this.#options.urlOf("")).origin;
    if (origin === current && !audio.error) return;
    const { currentTime, paused } = audio;
    audio.src = current + pathname + search;
    audio.currentTime = currentTime;
    if (!paused) audio.play().catch(() => undefined); // the element's own controls show a failure
  }

  hide(): void {
    this.#place.replaceChildren();
    if (!this.#audio) return;
    this.#audio.pause();
    this.#audio = undefined;
    this.#options.languages.update();
  }

  async #load(): Promise<void> {
    const { words, urlOf, failed } = this.#options;
    const api = this.#options.api();
    const audio = Object.assign(document.createElement("audio"), { controls: true, preload: "metadata" });
    const say = (textContent: string) => this.#audio === audio && this.#place.replaceChildren(Object.assign(document.createElement("p"), { textContent }));
    this.#audio = audio;
    const fail = (final: boolean) => {
      if (this.#audio !== audio) return;
      say(final ? words.refused : words.retrying);
      this.#audio = undefined; // the next call of show tries again
      if (!final && !this.#retried) setTimeout(failed, retryMs * (1 + Math.random()));
      this.#retried = true;
    };
    const index = await api.recorded().catch((error: unknown) => fail(error instanceof Problem && error.final));
    if (!index || this.#audio !== audio) return;
    const urls = replayFormats(index.mp3Ready).map((format) => urlOf(files[format]));
    audio.append(...urls.map((src) => Object.assign(document.createElement("source"), { src })));
    if (!audio.lastElementChild) return void say(words.unsupported);
    // The element does not say why it failed. The browser is at fault only if that happens twice while the node answers.
    audio.lastElementChild.addEventListener("error", async () => {
      const before = this.#answered;
      this.#answered = (await Promise.all(urls.map(answers))).every(Boolean);
      if (before && this.#answered) say(words.unsupported);
      else fail(false);
    });
    this.#place.replaceChildren(audio);
    countPlay(audio, api);
    // Only one failure is reported until the audio plays again, because show retries.
    const watch = () => audio.addEventListener("error", failed, { once: true });
    audio.addEventListener("playing", watch);
    watch();
    audio.addEventListener("loadedmetadata", () => void this.#start(audio, index), { once: true });
  }

  async #start(audio: HTMLAudioElement, original: Recorded): Promise<void> {
    if (this.#audio !== audio) return;
    audio.currentTime = placeOfPassage(original, location.search)?.from ?? placeOfMoment(original, location.search);
    const playing = await this.#options.languages.attachReplay(audio, this.#options.api(), original);
    let before = audio.currentTime;
    audio.addEventListener("seeking", () => (before = audio.currentTime));
    audio.addEventListener("timeupdate", () => {
      const passage = placeOfPassage(playing(), location.search);
      if (passage && before < passage.until && audio.currentTime >= passage.until) {
        audio.pause();
        audio.currentTime = passage.from;
      }
      before = audio.currentTime;
    });
  }
}
