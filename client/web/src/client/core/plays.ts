import type { RoomApi } from "./room-api.ts";

/** countPlay reports the first playback of a replay. It returns a function that cancels the report. */
export function countPlay(audio: HTMLAudioElement, api: RoomApi): () => void {
  const report = () => void api.send("POST", "/recording/plays").catch(() => undefined); // the count is approximate
  if (audio.paused) audio.addEventListener("play", report, { once: true });
  else report();
  return () => audio.removeEventListener("play", report);
}
