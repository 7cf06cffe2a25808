import type { Filters } from "../media/capture.ts";

const key = "rotunda.microphone";

/** How a person likes to speak and to hear. */
export interface Settings {
  filters: Filters;
  device: string; // deviceId of the microphone; "" is the browser's choice
  speaker: string; // deviceId of the loudspeaker; "" likewise
  push: boolean; // open only while a key or the button is held
  muteKey: boolean; // the M key mutes and unmutes
  music: boolean; // as it sounds: no filters, in stereo
  saveData: boolean; // receive the room at a low bitrate
  catchUp: boolean; // after a gap, continue where the audio stopped
}

/** usual is how people speak and hear who have chosen nothing. */
export const usual: Settings = {
  filters: { echo: true, noise: true, gain: true },
  device: "",
  speaker: "",
  push: false,
  muteKey: true,
  music: false,
  saveData: false,
  catchUp: true,
};
const none: Filters = { echo: false, noise: false, gain: false };

/** withNoise selects what removes the noise. */
export function withNoise(filters: Filters, by: string | undefined): Filters {
  return by ? { ...filters, noise: by !== "off", model: by === "model" } : filters;
}

/** loadSettings answers what was kept; `raw` is a link's wish to have no filter at all, for this visit. */
export function loadSettings(raw: boolean): Settings {
  const kept = read();
  return raw ? { ...kept, filters: none } : kept;
}

/** keepSettings remembers settings on this device. */
export function keepSettings(settings: Settings): void {
  try {
    localStorage.setItem(key, JSON.stringify(settings));
  } catch {
    // they last as long as the page
  }
}

function read(): Settings {
  try {
    const value = JSON.parse(localStorage.getItem(key) ?? "null") as Partial<Settings> | null;
    const flag = (of: keyof Filters) => value?.filters?.[of] !== false;
    const model = value?.filters?.model;
    return {
      filters: { echo: flag("echo"), noise: flag("noise"), gain: flag("gain"), ...(typeof model === "boolean" && { model }) },
      device: typeof value?.device === "string" ? value.device : "",
      speaker: typeof value?.speaker === "string" ? value.speaker : "",
      push: value?.push === true,
      muteKey: value?.muteKey !== false,
      music: value?.music === true,
      saveData: value?.saveData === true,
      catchUp: value?.catchUp !== false,
    };
  } catch {
    return usual;
  }
}
