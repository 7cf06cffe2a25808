import type { RefObject } from "preact";
import { useEffect, useLayoutEffect, useReducer, useRef, useState } from "preact/hooks";
import { afterPause, placeOfMoment, placeOfPassage, type Recorded, type Span } from "../../client/core/recorded.ts";
import { carriedOver, clamp, next, previousChapter, stepSeconds } from "../../client/core/timeline.ts";
import { text } from "../../text/text.ts";
import { readJSON, store } from "../../client/room/storage.ts";
import { artworkOf } from "../../client/room/system-controls.ts";

export const speeds = [0.75, 1, 1.25, 1.5, 1.75, 2];

/** Preferences are the playback settings that this device remembers. */
interface Preferences {
  speed: number;
  skipPauses: boolean;
}

const preferencesKey = "rotunda.replay";

function loadPreferences(): Preferences {
  const saved = readJSON<Partial<Preferences>>(preferencesKey);
  return { speed: speeds.find((speed) => speed === saved?.speed) ?? 1, skipPauses: saved?.skipPauses === true };
}

/** Playback is the state and the controls of a replay's audio element. */
export interface Playback extends Preferences {
  element: RefObject<HTMLAudioElement | null>; // the caller renders an audio element with this ref
  position: number;
  playing: boolean;
  buffering: boolean;
  failed: boolean; // no source could be loaded
  passage: Span | null; // that the page's link selects; playback pauses at its end
  leavePassage: () => void;
  seek: (position: number) => void;
  skip: (direction: 1 | -1) => void;
  skipChapter: (direction: 1 | -1) => void;
  playFrom: (position: number) => void;
  toggle: () => void;
  prefer: (change: Partial<Preferences>) => void;
}

/** The events after which the player's state may have changed. */
const mediaEvents = ["timeupdate", "play", "pause", "waiting", "playing", "seeked", "volumechange"];

/**
 * usePlayback plays a recording. sources are URLs of its file, the preferred one first, or null while they are not known.
 * Playback starts at bookmark, which is in Unix milliseconds, or else at the position in the page's link. When recorded changes, for example after a trim, the new file
 * continues at the same audio. A change of sources alone, such as a renewed token, does not interrupt playback.
 */
export function usePlayback(recorded: Recorded, sources: readonly string[] | null, bookmark = 0): Playback {
  const element = useRef<HTMLAudioElement>(null);
  const [, render] = useReducer((n: number) => n + 1, 0);
  const [preferences, setPreferences] = useState(loadPreferences);
  const [failed, setFailed] = useState(false);
  const [search, setSearch] = useState(location.search);
  const passage = placeOfPassage(recorded, search);
  const latest = useRef({ sources, preferences, passage });
  latest.current = { sources, preferences, passage };
  const file = useRef<Recorded | null>(null); // the recording that the element has
  const pending = useRef<number | null>(placeOfMoment(recorded, bookmark ? `?t=${bookmark / 1000}` : location.search)); // the position while the file loads
  const position = () => pending.current ?? element.current?.currentTime ?? 0;
  const play = () => void element.current?.play().catch(() => undefined); // a failure also fires an error event

  useLayoutEffect(() => {
    const audio = element.current;
    if (!audio || !sources) return undefined;
    const tried = new Set<string>();
    const load = (at: number): boolean => {
      const source = latest.current.sources?.find((each) => !tried.has(each));
      if (source === undefined) return false;
      const playing = !audio.paused;
      tried.add(source);
      pending.current = at;
      audio.src = source;
      if (playing) play();
      render(undefined);
      return true;
    };
    const listeners = new AbortController();
    const on = (type: string, listener: () => void) => audio.addEventListener(type, listener, listeners);
    on("loadedmetadata", () => {
      if (pending.current) audio.currentTime = pending.current;
      pending.current = null;
    });
    on("error", () => {
      const code = audio.error?.code; // other errors, such as a missing output device, are not the file's fault
      if (!load(position())) setFailed(code === MediaError.MEDIA_ERR_SRC_NOT_SUPPORTED || code === MediaError.MEDIA_ERR_NETWORK);
    });
    on("timeupdate", () => {
      const after = latest.current.preferences.skipPauses && !audio.paused ? afterPause(recorded.pauses, audio.currentTime) : null;
      if (after !== null) audio.currentTime = after;
      const { passage } = latest.current;
      if (!passage || pending.current !== null || audio.currentTime < passage.until) return;
      audio.pause();
      audio.currentTime = passage.from;
    });
    for (const type of mediaEvents) on(type, () => render(undefined));
    setFailed(false);
    load(file.current ? carriedOver(file.current, recorded, position()) : position());
    file.current = recorded;
    return () => listeners.abort();
  }, [recorded, sources === null]);

  useLayoutEffect(() => {
    if (element.current) element.current.playbackRate = element.current.defaultPlaybackRate = preferences.speed; // loading a file restores the default
  }, [preferences.speed]);

  useLayoutEffect(() => {
    const audio = element.current;
    // A detached element would continue to download its file.
    return () => {
      audio?.removeAttribute("src");
      audio?.load();
    };
  }, []);

  const leavePassage = () => {
    latest.current.passage = null; // the element may report its new position before the next render
    setSearch("");
  };
  const seek = (to: number) => {
    const at = clamp(to, 0, recorded.duration);
    if (passage && (at < passage.from || at >= passage.until)) leavePassage();
    if (pending.current !== null) pending.current = at;
    else if (element.current) element.current.currentTime = at;
    render(undefined);
  };
  const playing = element.current?.paused === false && !failed;
  return {
    ...preferences,
    element,
    position: Math.min(position(), recorded.duration),
    playing,
    buffering: playing && (element.current?.readyState ?? 0) < HTMLMediaElement.HAVE_FUTURE_DATA,
    failed,
    passage,
    leavePassage,
    seek,
    skip: (direction) => seek(position() + direction * stepSeconds),
    skipChapter: (direction) => seek(direction < 0 ? previousChapter(recorded, position()) : (next(recorded.chapters, position())?.from ?? position())),
    playFrom: (at) => {
      seek(at);
      play();
    },
    toggle: () => (element.current?.paused ? play() : element.current?.pause()),
    prefer: (change) => {
      setPreferences({ ...preferences, ...change });
      store(preferencesKey, JSON.stringify({ ...preferences, ...change }));
    },
  };
}

/** usePlaybackKeys controls playback with keys anywhere on the page, except where the focused control uses the key itself. */
export function usePlaybackKeys(playback: Playback): void {
  const latest = useRef(playback);
  latest.current = playback;
  useEffect(() => {
    const pressed = (event: KeyboardEvent) => {
      const within = (selector: string) => event.target instanceof Element && event.target.closest(selector) !== null;
      if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey) return;
      if (within("dialog, select, textarea, input:not([type=checkbox], .timeline-seek)")) return;
      const direction = event.key === "ArrowLeft" ? -1 : event.key === "ArrowRight" ? 1 : 0;
      if (direction !== 0) latest.current[event.shiftKey ? "skipChapter" : "skip"](direction);
      else if (event.key !== " " || within("button, summary, [type=checkbox]")) return;
      else if (!event.repeat) latest.current.toggle();
      event.preventDefault();
    };
    document.addEventListener("keydown", pressed);
    return () => document.removeEventListener("keydown", pressed);
  }, []);
}

/** useLockScreen shows the replay on a phone's lock screen and in the browser's media controls. */
export function useLockScreen(playback: Playback, title: string, artist: string, link: string): void {
  const latest = useRef(playback);
  latest.current = playback;
  useEffect(() => {
    if (!("mediaSession" in navigator)) return undefined;
    const media = navigator.mediaSession;
    const handlers: Array<[MediaSessionAction, MediaSessionActionHandler]> = [
      ["play", () => latest.current.playing || latest.current.toggle()],
      ["pause", () => latest.current.element.current?.pause()],
      ["seekbackward", () => latest.current.skip(-1)],
      ["seekforward", () => latest.current.skip(1)],
      ["seekto", ({ seekTime = 0 }) => latest.current.seek(seekTime)],
      ["previoustrack", () => latest.current.skipChapter(-1)],
      ["nexttrack", () => latest.current.skipChapter(1)],
    ];
    media.metadata = new MediaMetadata({ title, artist, album: text.product, artwork: artworkOf(link) });
    for (const [action, handler] of handlers) media.setActionHandler(action, handler);
    return () => {
      media.metadata = null;
      for (const [action] of handlers) media.setActionHandler(action, null);
    };
  }, [title, artist]);
}
