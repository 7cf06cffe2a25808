// A link with the parameter live leads to the room of a host, a show or a series as soon as that is live.

/** followsLive reports whether the page was opened by such a link. Punctuation may follow it. */
export const followsLive = (): boolean => /[?&]live\b/.test(location.search);

/** occupied reports whether the user plays something or has opened a dialog, which leaving the screen would interrupt. */
export function occupied(): boolean {
  const plays = navigator.mediaSession?.playbackState === "playing" || [...document.querySelectorAll("audio")].some((audio) => !audio.paused);
  return plays || document.querySelector("dialog[open]") !== null;
}
