import { choosesOutput, setsVolume } from "./platform.ts";

/**
 * The number of audio tracks that a speaker receives. Speakers get the loudest other speakers on separate tracks, which
 * avoids the mixer's delay.
 */
export const speakerTracks = 4;

/**
 * The elements of closed outputs. Safari allows autoplay per element, so reusing them lets the next room play without
 * another user gesture.
 */
const unused: HTMLAudioElement[] = [];

/** How long a silenced output keeps playing. It covers a long phone call, and then lets the system freeze the page. */
const silencedMs = 3_600_000;

/** A WebRTC track, or the URL of a stream or file. */
type Source = MediaStreamTrack | string;

/** Aside is an audio element that plays in place of the room. */
export interface Aside {
  element: HTMLAudioElement;
  /** unmuteRoom makes the room audible while the element still plays. */
  unmuteRoom: () => void;
}

/** The part of the Audio Session API that reports phone calls. Few browsers have it. */
type AudioSession = EventTarget & { state?: string };

/**
 * Output plays audio through HTML audio elements, because a phone's lock screen suspends Web Audio. The elements are
 * first played during a user gesture, so that the browser's autoplay policy allows later playback. There are two sets
 * of elements. A new connection starts muted on the spare set, and swapping the sets makes it audible without reloading
 * anything.
 */
export class Output {
  readonly #blocked: (blocked: boolean) => void;
  #audible: HTMLAudioElement[] = [];
  #spare: HTMLAudioElement[] = [];
  #prepared: readonly Source[] = []; // what the spare elements play
  #aside: HTMLAudioElement | undefined;
  #reserve: HTMLAudioElement | undefined; // unlocked in advance, for aside
  #device = "";
  #volume = 1;
  #setsVolume: boolean | undefined;
  #roomMuted = false; // the room is muted while a file plays instead
  #paused = false; // playback was paused by the user or the system
  #silenced: ReturnType<typeof setTimeout> | undefined; // runs while the paused room's tracks play without sound
  #waits = false; // playback waits for a user gesture
  #call: { playing: boolean } | undefined; // during a phone call: whether audio played when it began
  #pausedAt = -Infinity;
  #open: AbortController | undefined;

  /** The blocked callback is called with whether playback is waiting for a user gesture. */
  constructor(blocked: (blocked: boolean) => void) {
    this.#blocked = (is) => blocked((this.#waits = is));
  }

  /**
   * unlock creates the elements if necessary, and starts or resumes playback. It must be called during a user gesture.
   */
  unlock(): void {
    if (!this.#open) {
      this.#open = new AbortController();
      const session = (navigator as { audioSession?: AudioSession }).audioSession;
      session?.addEventListener("statechange", () => this.interrupted(session.state === "interrupted"), { signal: this.#open.signal });
      // A browser may pause the elements of a page that it freezes.
      for (const type of ["freeze", "resume"]) document.addEventListener(type, () => this.interrupted(type === "freeze"), { signal: this.#open.signal });
      for (const set of [this.#audible, this.#spare]) while (set.length < speakerTracks) set.push(this.#watched(this.#element(unused.pop()), this.#open));
      this.#mute();
    }
    if (!this.#aside) {
      load((this.#reserve ??= unused.pop() ?? document.createElement("audio")));
      void this.#reserve.play().catch(() => undefined);
    }
    this.#resume();
  }

  /** seconds is the position of the audible element. */
  get seconds(): number {
    return this.#audible[0]?.currentTime ?? 0;
  }

  /** waits reports whether playback is paused or refused until the next unlock. */
  get waits(): boolean {
    return this.#waits;
  }

  /** pause pauses playback until the next unlock. If awake is set, tracks play on without sound, so that Android does not freeze the page during a call. */
  pause(awake = false): void {
    if (!this.#open || this.#paused) return;
    this.#paused = true;
    this.#pausedAt = performance.now();
    // Pausing an element that the system has paused would cancel its resumption after a call.
    const stop = (elements: HTMLAudioElement[]) => elements.forEach((element) => element.paused || element.pause());
    if (awake) this.#silenced = setTimeout(() => stop(this.#all), silencedMs);
    stop(this.#all.filter((element) => !awake || !element.srcObject));
    this.#mute();
    this.#blocked(true);
  }

  /** interrupted handles the start or end of a phone call. If the call paused playback, playback resumes afterwards. */
  interrupted(is: boolean): void {
    // A pause in the last second still counts as playing, because the browser may pause playback before it reports the
    // call.
    if (is) this.#call ??= { playing: !this.#paused || performance.now() - this.#pausedAt < 1_000 };
    else if (this.#call) {
      if (this.#call.playing) this.#resume();
      this.#call = undefined;
    }
  }

  forgetCall(): void {
    this.#call = undefined;
  }

  /** close removes the elements until the next unlock. */
  close(): void {
    this.#open?.abort();
    clearTimeout(this.#silenced);
    for (const element of [...(this.#reserve ? [this.#reserve] : []), ...this.#audible.splice(0), ...this.#spare.splice(0)]) {
      element.pause();
      load(element);
      element.remove();
      unused.push(element);
    }
    this.#open = this.#call = this.#silenced = this.#reserve = undefined;
    this.#paused = this.#waits = false;
  }

  /** play makes tracks audible at once, in place of what was playing. */
  play(tracks: readonly MediaStreamTrack[]): void {
    this.#audible.forEach((element, i) => load(element, tracks[i]));
    this.#mute();
    this.#play(this.#audible);
  }

  /**
   * prepare starts playing tracks or a URL on the spare elements, muted. It returns the first spare element, and a swap
   * function that makes the spare elements audible instead of the current ones.
   */
  prepare(sources: readonly Source[]): { element: HTMLAudioElement | undefined; swap: () => void } {
    this.#load(sources);
    const swap = () => {
      if (this.#prepared !== sources) this.#load(sources); // another connection has used the spare elements meanwhile
      [this.#audible, this.#spare] = [this.#spare, this.#audible];
      this.#mute();
      this.#play(this.#audible); // Chromium pauses a muted element while the page is hidden
      this.#load([]);
    };
    return { element: this.#spare[0], swap };
  }

  /** stop ends an HTTP stream, whether it is on a current or a spare element. */
  stop(element: HTMLAudioElement, url: string): void {
    if (element.getAttribute("src") === url) load(element);
  }

  /** setTrackVolume sets the volume of one track, from 0 to 1, relative to the room's volume. An iPhone ignores all values but 0. */
  setTrackVolume(track: number, volume: number): void {
    const element = this.#audible[track];
    if (!element || this.#silent) return;
    enable(element, volume > 0);
    element.volume = this.#volume * volume;
    if (!element.hasAttribute("src") || element.muted === (volume === 0) || (this.#setsVolume ??= setsVolume())) return;
    element.muted = volume === 0; // a stream has no track to disable
    if (volume > 0) this.#play([element]); // a locked iPhone pauses a muted stream
  }

  /** setVolume sets the volume of the room, 0…1. */
  setVolume(volume: number): void {
    this.#volume = Math.min(1, Math.max(0, volume));
    for (const element of this.#all) element.volume = this.#volume;
    if (this.#aside) this.#aside.volume = this.#volume;
    this.#mute();
  }

  /** playOn selects the output device; "" is the browser's default. */
  async playOn(device: string): Promise<void> {
    this.#device = device;
    await Promise.all(this.#all.map((element) => setSink(element, device)));
  }

  /** aside mutes the room and provides an element that plays in its place, until signal aborts. */
  aside(signal: AbortSignal): Aside {
    const element = (this.#aside = this.#element(this.#reserve));
    void element.play().catch(() => undefined); // the element is empty; this only obtains autoplay permission
    const muteRoom = (roomMuted: boolean) => {
      this.#roomMuted = roomMuted;
      this.setVolume(this.#volume);
      if (!roomMuted) this.#play(this.#audible.filter(({ paused }) => paused)); // browsers pause a muted element while the page is hidden
    };
    muteRoom(true);
    signal.addEventListener("abort", () => {
      element.pause();
      load(element);
      element.remove();
      this.#aside = undefined;
      muteRoom(false);
    });
    return { element, unmuteRoom: () => muteRoom(false) };
  }

  get #silent(): boolean {
    return this.#roomMuted || this.#silenced !== undefined;
  }

  get #all(): HTMLAudioElement[] {
    return [...this.#audible, ...this.#spare];
  }

  #element(element = document.createElement("audio")): HTMLAudioElement {
    element.volume = this.#volume;
    element.setAttribute("playsinline", "");
    load(element);
    document.body.append(element);
    if (this.#device !== (element.sinkId ?? "")) void setSink(element, this.#device).catch(() => undefined); // if the device was unplugged, the default device plays
    return element;
  }

  /**
   * watched adds listeners that detect when the element is paused without the page requesting it, for example by
   * unplugged headphones, a pause key or a phone call. Output does not resume by itself then, because the room could
   * play through the loudspeaker. The listeners also detect when the browser resumes playback after a call.
   */
  #watched(element: HTMLAudioElement, { signal }: AbortController): HTMLAudioElement {
    element.addEventListener(
      "pause",
      () => {
        // Locking an iPhone pauses a stream that is muted or buffering. The player replaces one that does not continue.
        const idle = element.muted || (element.hasAttribute("src") && document.hidden && element.readyState < element.HAVE_FUTURE_DATA);
        if (element.paused && !idle && !element.ended && hasSound(element) && this.#audible.includes(element)) this.pause();
      },
      { signal },
    );
    element.addEventListener(
      "playing",
      () => {
        if (element.paused || this.#silenced !== undefined || !hasSound(element) || !this.#audible.includes(element)) return;
        if (this.#paused) this.#resume();
        this.#blocked(false);
      },
      { signal },
    );
    return element;
  }

  #load(sources: readonly Source[]): void {
    this.#prepared = sources;
    this.#spare.forEach((element, i) => load(element, sources[i]));
    for (const element of this.#spare) element.volume = this.#volume; // its previous track may have been lowered
    this.#play(this.#spare);
  }

  #mute(): void {
    for (const element of this.#audible) {
      // Chromium pauses a muted element while the page is hidden, and plays a disabled track once its volume changes.
      if (this.#silent) element.volume = 0;
      element.muted = this.#roomMuted && element.hasAttribute("src");
      enable(element, !this.#silent);
    }
    for (const element of this.#spare) element.muted = true;
  }

  #resume(): void {
    const paused = this.#paused;
    clearTimeout(this.#silenced);
    this.#silenced = undefined;
    this.#paused = false;
    if (paused) this.setVolume(this.#volume);
    this.#play(this.#all);
    if (paused) this.#blocked(false); // before a room starts, no element has sound to report it
  }

  #play(elements: readonly HTMLAudioElement[]): void {
    if (this.#paused) return;
    for (const element of elements) {
      element.play().then(
        () => hasSound(element) && this.#audible.includes(element) && !this.#paused && this.#blocked(false),
        // An AbortError means that a newer source replaced this one. Only a NotAllowedError requires a user gesture.
        (error: unknown) => error instanceof DOMException && error.name === "NotAllowedError" && hasSound(element) && this.#open && this.#blocked(true),
      );
    }
  }
}

/** load sets an element's source to a track, a URL or nothing. Replacing a URL closes its HTTP connection. */
function load(element: HTMLAudioElement, source?: Source): void {
  element.removeAttribute("src");
  element.srcObject = typeof source === "string" ? null : new MediaStream(source ? [source] : []);
  if (typeof source === "string") element.src = source;
}

function enable(element: HTMLAudioElement, enabled: boolean): void {
  for (const track of (element.srcObject as MediaStream | null)?.getTracks() ?? []) track.enabled = enabled;
}

async function setSink(element: HTMLAudioElement, device: string): Promise<void> {
  if (!choosesOutput()) return;
  if (!hasSound(element)) element.srcObject = null; // Chromium refuses to switch an element that has an empty stream
  await element.setSinkId(device);
}

function hasSound(element: HTMLAudioElement): boolean {
  return element.hasAttribute("src") || (element.srcObject instanceof MediaStream && element.srcObject.active);
}
