// The operating system's controls for a session: the Media Session API and the Screen Wake Lock API.
import { isPrivate } from "../core/place.ts";
import { isOpen } from "../core/voice.ts";
import { silenceURL } from "../media/silence.ts";
import type { Session } from "./session.ts";
import { voiceOf } from "./session-state.ts";

type MediaControls = MediaSession & { setMicrophoneActive?(active: boolean): Promise<void> | undefined };

/**
 * attachMediaSession shows the room on the lock screen and in the browser's media controls while it plays or is paused
 * there. link is the room's page, which has its picture. It returns a function that detaches it.
 *
 * Chromium gives no controls to a page that plays only a MediaStream, and Android may then stop its audio. A silent file
 * therefore loops beside the stream.
 */
export function attachMediaSession(session: Session, { link, album = "" }: { link: string; album?: string }, failed: (error: unknown) => void): () => void {
  const media = navigator.mediaSession as MediaControls | undefined;
  let current = ""; // identifies what is shown
  let own: MediaMetadata | null = null;
  let silence: HTMLAudioElement | undefined;
  const update = (attached = true) => {
    const { joined, paused, blocked, view, voice, behind } = session.shown.value;
    const active = attached && (joined || paused);
    const playing = active && joined && !blocked && !behind?.controls?.paused;
    const title = view?.title ?? "";
    const artist = view?.participants[view.host]?.name ?? "";
    const muted = !isOpen(voiceOf(session));
    const open = active && (!muted || voice.at === "up"); // a speaker can mute during an outage
    const next = active ? JSON.stringify([playing, title, artist, open, muted]) : "";
    if (!media || next === current) return;
    current = next;
    silence = loopSilence(silence, active, playing);
    if (!active && media.metadata !== own) return; // another player on the page has taken over the controls
    media.metadata = own = active ? new MediaMetadata({ title, artist, album, artwork: artworkOf(link) }) : null;
    media.playbackState = !active ? "none" : playing ? "playing" : "paused";
    try {
      media.setPositionState(active ? { duration: Infinity } : undefined); // hides the length of the silent file
    } catch {
      // the browser does not support live streams here
    }
    const handlers = {
      play: () => {
        session.unlock();
        session.earlier.setPaused(false);
        if (!session.shown.value.joined) session.join();
      },
      pause: () => {
        const { behind } = session.shown.value;
        if (behind?.controls && behind.seconds) session.earlier.setPaused(true);
        else session.pause();
      },
      stop: () => session.leave(),
      togglemicrophone: open ? () => void session.setMuted(!muted).catch(failed) : null,
    };
    for (const [action, handler] of Object.entries(handlers)) {
      try {
        media.setActionHandler(action as MediaSessionAction, active ? handler : null);
      } catch {
        // the browser does not support this action
      }
    }
    if (voice.at !== "off") media.setMicrophoneActive?.(!muted)?.catch(() => undefined); // Safari refuses without a user gesture
  };
  // Safari lets an element play only if a tap has started it, and the room plays some time after the tap.
  const unlock = () => {
    if (media && !silence) silence = loopSilence(loopSilence(undefined, true, true), true, false);
  };
  session.unlocking.add(unlock);
  const unsubscribe = session.shown.subscribe(update);
  update();
  return () => {
    session.unlocking.delete(unlock);
    unsubscribe();
    update(false);
  };
}

/** artworkOf returns the picture of the room with the given link. A private room has none, and gets the app's icon. */
export function artworkOf(link: string): MediaImage[] {
  if (isPrivate(link.slice(link.lastIndexOf("/") + 1))) return [{ src: new URL("/apple-touch-icon.png", link).href, sizes: "180x180", type: "image/png" }];
  return [{ src: `${link}/card.png`, sizes: "1200x630", type: "image/png" }];
}

/** loopSilence plays, pauses or releases the silent file, and returns its element while it is needed. */
function loopSilence(element: HTMLAudioElement | undefined, needed: boolean, playing: boolean): HTMLAudioElement | undefined {
  if (!needed) {
    element?.removeAttribute("src");
    element?.load();
    return undefined;
  }
  element ??= Object.assign(new Audio(silenceURL()), { loop: true });
  if (playing)
    element.play().catch(() => undefined); // the room plays without controls, for example if the page's policy forbids blob: URLs
  else element.pause();
  return element;
}

/**
 * attachWakeLock keeps the screen on while the session's microphone is on, because a locked phone may cut the microphone
 * off. It returns a function that detaches it.
 */
export function attachWakeLock(session: Session): () => void {
  let held: AbortController | undefined;
  const update = (attached = true) => {
    if (attached && session.shown.value.microphone === "on") held ??= holdWakeLock();
    else held = void held?.abort();
  };
  const unsubscribe = session.shown.subscribe(update);
  update();
  return () => {
    unsubscribe();
    update(false);
  };
}

/** holdWakeLock holds a screen wake lock until the returned controller aborts. */
function holdWakeLock(): AbortController {
  const held = new AbortController();
  const { signal } = held;
  const request = async () => {
    try {
      const lock = await navigator.wakeLock.request("screen");
      if (signal.aborted) await lock.release();
      else signal.addEventListener("abort", () => void lock.release());
    } catch {
      // the browser has no wake locks, the page is hidden, or the battery is low
    }
  };
  void request();
  // The browser releases the lock when the page is hidden.
  document.addEventListener("visibilitychange", () => document.hidden || void request(), { signal });
  return held;
}
