// The replay of the embedded player (see embed.ts).
import { countPlay } from "./client/core/plays.ts";
import { placeOfMoment, placeOfPassage } from "./client/core/recorded.ts";
import type { RoomApi } from "./client/core/room-api.ts";
import { isApple } from "./client/media/platform.ts";
import { replayFormats } from "./client/media/replay-formats.ts";
import type { EmbedLanguage } from "./embed-language.ts";

/** attachReplay plays the moment or passage that the URL selects, and offers the recording's languages. unplayable is the message for a failure. */
export async function attachReplay(audio: HTMLAudioElement, api: RoomApi, languages: EmbedLanguage, unplayable: string): Promise<void> {
  countPlay(audio, api);
  const reloads = isApple() && (await reorderSources(audio, api));
  // All sources fail if the room was not recorded, or if the browser plays none of the formats that the node has.
  const fail = () =>
    api.recorded().then(
      () => audio.replaceWith(Object.assign(document.createElement("p"), { textContent: unplayable })),
      () => audio.remove(),
    );
  audio.lastElementChild?.addEventListener("error", () => void fail());
  if (!reloads && audio.networkState === HTMLMediaElement.NETWORK_NO_SOURCE && audio.currentSrc !== "") void fail(); // it failed before this script ran

  const start = async () => {
    const original = await api.recorded();
    audio.currentTime = placeOfPassage(original, location.search)?.from ?? placeOfMoment(original, location.search);
    const playing = await languages.attachReplay(audio, api, original);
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
  };
  const loaded = () => void start().catch(() => undefined); // without the recording's index, the whole original plays
  if (audio.readyState) loaded();
  else audio.addEventListener("loadedmetadata", loaded, { once: true });
}

/** reorderSources replaces the page's sources with those that this browser prefers, and reports whether it has. */
async function reorderSources(audio: HTMLAudioElement, api: RoomApi): Promise<boolean> {
  const index = await api.recorded().catch(() => null);
  const sources = [...audio.querySelectorAll("source")];
  const preferred = replayFormats(index?.mp3Ready).flatMap((format) => sources.filter(({ src }) => new URL(src).pathname.endsWith(`.${format}`)));
  if (!index || preferred.length === 0) return false;
  const { paused } = audio;
  for (const source of preferred) source.removeAttribute("type");
  audio.replaceChildren(...preferred);
  audio.load();
  if (!paused) audio.play().catch(() => undefined); // the element's own controls show a failure
  return true;
}
