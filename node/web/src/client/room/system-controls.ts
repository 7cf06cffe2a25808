// The operating system's controls for a session: the Media Session API and the Screen Wake Lock API.
import type { Session } from "./session.ts";

type MediaControls = MediaSession & { setMicrophoneActive?(active: boolean): Promise<void> | undefined };

/**
 * attachMediaSession shows the room on the lock screen and in the browser's media controls while it plays or is paused
 * there. It returns a function that detaches it.
 */
export function attachMediaSession(session: Session, metadata: MediaMetadataInit, failed: (error: unknown) => void): () => void {
  const media = navigator.mediaSession as MediaControls | undefined;
  let current = ""; // identifies what is shown
  let own: MediaMetadata | null = null;
  const update = (attached = true) => {
    const { joined, paused, view, microphone, voice } = session.shown.value;
    const active = attached && (joined || paused);
    const title = view?.title ?? "";
    const artist = view?.participants[view.host]?.name ?? "";
    const open = active && microphone === "on" && voice.at === "up";
    const muted = view?.participants[session.me ?? ""]?.muted !== false;
    const next = active ? JSON.stringify([joined, title, artist, open, muted]) : "";
    if (!media || next === current) return;
    current = next;
    if (!active && media.metadata !== own) return; // another player on the page has taken over the controls
    media.metadata = own = active ? new MediaMetadata({ ...metadata, title, artist }) : null;
    media.playbackState = !active ? "none" : joined ? "playing" : "paused";
    const handlers = {
      play: () => {
        session.unlock();
        session.join();
      },
      pause: () => session.pause(),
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
    if (open) media.setMicrophoneActive?.(!muted)?.catch(() => undefined); // Safari refuses without a user gesture
  };
  const unsubscribe = session.shown.subscribe(update);
  update();
  return () => {
    unsubscribe();
    update(false);
  };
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
