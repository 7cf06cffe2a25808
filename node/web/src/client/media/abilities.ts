// What an unusual browser cannot do.

/** inWebView reports whether the page runs inside another app, which decides about the microphone and has no site settings. */
export function inWebView(agent = navigator.userAgent): boolean {
  const named = /; wv\)|FBA[NV]|Instagram|\bLine\/|LinkedInApp|MicroMessenger|musical_ly|Snapchat|TikTok|Twitter/.test(agent);
  const installed = (navigator as { standalone?: boolean }).standalone === true; // a page on the Home Screen does not name Safari either
  return named || (/iPhone|iPad/.test(agent) && !agent.includes("Safari/") && !installed);
}

/** setsVolume reports whether a page can change the volume of its audio. On iPhones and iPads, only the hardware buttons can. */
export function setsVolume(): boolean {
  const audio = Object.assign(document.createElement("audio"), { volume: 0.5 });
  return audio.volume === 0.5 && !(CSS.supports("selector(:volume-locked)") && audio.matches(":volume-locked"));
}

/** keepsSentAudio reports whether the browser can keep speech from an outage for the recording. */
export function keepsSentAudio(): boolean {
  return "MediaStreamTrackProcessor" in globalThis && "AudioEncoder" in globalThis;
}
