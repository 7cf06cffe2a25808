import { isMobile } from "./platform.ts";

/** What browsers do to a voice before it is sent. All three off is right for music, and for measuring. */
export interface Filters {
  echo: boolean;
  noise: boolean;
  gain: boolean;
  model?: boolean; // whether the model removes the noise, instead of the browser; see usesModel for the default
}

/** Sound selects a microphone and its processing. */
export interface Sound {
  filters: Filters;
  device: string; // "" is the browser's choice
  music: boolean;
}

/** usesModel reports whether the model should remove the noise. It is untested on phones and tablets, so there the user must choose it. */
export function usesModel({ filters, music }: Sound): boolean {
  return filters.noise && !music && (filters.model ?? !isMobile());
}

/** capture asks the person for a microphone. It rejects with a DOMException where there is none or it is refused. */
export async function capture(audio: MediaTrackConstraints): Promise<MediaStreamTrack> {
  const devices = navigator.mediaDevices as MediaDevices | undefined; // absent on pages that are not secure
  if (!devices) throw new DOMException("microphones are for secure pages", "SecurityError");
  return (await devices.getUserMedia({ audio })).getAudioTracks()[0]!;
}
