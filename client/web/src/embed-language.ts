// The audio language list of the embedded player (see embed.ts).
import { languageName } from "./client/core/captions.ts";
import { matchLanguage } from "./client/core/language.ts";
import type { Recorded } from "./client/core/recorded.ts";
import type { RoomApi } from "./client/core/room-api.ts";
import { carriedOver } from "./client/core/timeline.ts";

/** EmbedLanguage controls the list, which is hidden unless the room has interpretation. */
export class EmbedLanguage {
  /** wanted is the user's choice, or "" for the original. It starts as the URL's lang parameter. */
  wanted = new URLSearchParams(location.search).get("lang") ?? "";
  readonly #select = document.querySelector<HTMLSelectElement>("#language");
  #listed = "";

  /** onChange is called when the user chooses a language. */
  onChange: ((language: string) => void) | undefined;

  constructor() {
    this.#select?.addEventListener("change", () => {
      this.wanted = this.#select!.value;
      this.onChange?.(this.wanted);
    });
  }

  /** update lists the languages after the original. */
  update(languages: readonly string[] = []): void {
    const select = this.#select;
    if (!select || languages.join() === this.#listed) return;
    this.#listed = languages.join();
    if (select.value && languages.length > 0 && !languages.includes(select.value)) this.wanted = "";
    select.replaceChildren(select.options[0]!, ...languages.map((tag) => Object.assign(new Option(languageName(tag), tag), { lang: tag })));
    select.value = matchLanguage(languages, this.wanted);
    select.hidden = languages.length === 0;
  }

  /**
   * attachReplay offers the recorded channels for an element that has loaded the original. A switch keeps the position. The returned
   * function gives the index of the channel that plays.
   */
  async attachReplay(audio: HTMLAudioElement, api: RoomApi, original: Recorded): Promise<() => Recorded> {
    let current = { language: "", index: original };
    let requests = 0;
    const play = async (language: string) => {
      const request = ++requests;
      const index = await api.recorded(language).catch(() => null);
      if (request !== requests) return;
      if (!index) return void (this.#select!.value = current.language);
      const { paused, currentTime } = audio;
      const url = new URL(audio.currentSrc);
      if (language) url.searchParams.set("lang", language);
      else url.searchParams.delete("lang");
      audio.src = url.href;
      audio.currentTime = carriedOver(current.index, index, currentTime);
      current = { language, index };
      if (!paused) audio.play().catch(() => undefined); // the element's own controls show a failure
    };
    this.update(current.index.languages);
    this.onChange = (language) => void play(language);
    if (this.#select?.value) await play(this.#select.value);
    return () => current.index;
  }
}
