import { Store } from "../../client/core/store.ts";
import { readJSON, store } from "../../client/room/storage.ts";
import { locale } from "../../text/text.ts";

const key = "rotunda.captions";

/** The available text sizes, relative to the default. */
export const sizes = [0.85, 1, 1.25, 1.5, 2];

/** CaptionSettings are the user's choices for captions. They apply to all rooms on this device. */
interface CaptionSettings {
  on: boolean;
  language: string; // "" until the user chooses one
  size: number; // one of sizes
  announce: boolean; // final lines go to screen readers
  original: boolean; // translations are shown with their originals
}

export const captionSettings = new Store(load());

/** changeCaptionSettings applies a change and stores the result. */
export function changeCaptionSettings(change: Partial<CaptionSettings>): void {
  captionSettings.set(change);
  store(key, JSON.stringify(captionSettings.value));
}

/** readerLanguages returns the languages that the user reads, best first. The page's language is last, because it may be only a fallback. */
export function readerLanguages(): string[] {
  return [...navigator.languages, locale];
}

function load(): CaptionSettings {
  const stored = readJSON<Partial<CaptionSettings>>(key);
  return {
    on: stored?.on === true,
    language: typeof stored?.language === "string" ? stored.language : "",
    size: sizes.find((size) => size === stored?.size) ?? 1,
    announce: stored?.announce === true,
    original: stored?.original === true,
  };
}
