// The audio session of an iPhone. Left alone, it stays in call mode after a capture, with telephone quality on Bluetooth headphones.

/** How long the session is forced to playback. That type ends and refuses every capture of the page, so it must not remain. */
const resetMs = 500;

let exclusive = false;
let holders = 0;
let managed = false; // the current type was set here, and not by the embedding app
let reset: ReturnType<typeof setTimeout> | undefined;

/** ownAudioSession declares that no other code in the page captures audio. Only then is it safe to force the end of call mode. */
export function ownAudioSession(): void {
  exclusive = true;
}

/** holdCallMode prepares the audio session for a capture. Call the returned function once, after the track and its clones have stopped. */
export function holdCallMode(): () => void {
  const session = (navigator as { audioSession?: { type: string } }).audioSession;
  managed ||= session?.type === "auto";
  if (!session || !managed) return () => undefined;
  clearTimeout(reset);
  holders++;
  session.type = "play-and-record";
  return () => {
    if (--holders > 0) return;
    if (!exclusive) {
      managed = false;
      session.type = "auto";
      return;
    }
    session.type = "playback";
    reset = setTimeout(() => {
      managed = false;
      if (session.type === "playback") session.type = "auto";
    }, resetMs);
  };
}
