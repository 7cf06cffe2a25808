import { isAndroid } from "./platform.ts";

/** Chromium offers system media controls only for a file that is longer than five seconds. */
const [secondsWithControls, secondsWithout] = [10, 4];
/** The lowest sample rate that all browsers play. */
const rate = 8_000;
/** Chromium can freeze a hidden page whose output stays below -72 dBFS. A tone of 20 Hz at -60 dBFS is above that, and far below the threshold of hearing. */
const [hertz, peak] = [20, 33];

/** A released element, which Safari lets the next session play without another tap. */
let unused: HTMLAudioElement | undefined;
const urls = new Map<number, string>();

/** A paused KeepAlive keeps the system's media controls, so that the user can resume there. */
export type KeepAliveState = "off" | "paused" | "playing";

/**
 * KeepAlive loops an inaudible file beside the room. A phone suspends a hidden page that plays nothing, as during an outage or before a room
 * starts. It also treats a MediaStream differently from a file: Chromium gives it no controls, and no phone pauses it when headphones are removed.
 */
export class KeepAlive {
  readonly #seconds: number;
  readonly #suspended: (is: boolean, bySystem: boolean) => void;
  #element: HTMLAudioElement | undefined;
  #state: KeepAliveState = "off";
  #wasSuspended = false;

  /** suspended is called when the system pauses the file, and when the file plays again. */
  constructor(controls: boolean, suspended: (is: boolean, bySystem: boolean) => void) {
    this.#seconds = controls ? secondsWithControls : secondsWithout;
    this.#suspended = suspended;
  }

  /** unlock obtains permission to play later. It must be called during a user gesture. */
  unlock(): void {
    if (this.#state === "off") unlockElement((unused ??= document.createElement("audio")));
    else if (this.#state === "playing") this.#play();
    else if (!this.#wasSuspended) unlockElement(this.#element!);
  }

  set(state: KeepAliveState): void {
    if (state === this.#state) return;
    this.#state = state;
    if (state === "off") return this.#release();
    const element = (this.#element ??= this.#acquire());
    if (state === "playing") this.#play();
    else if (!element.paused) element.pause(); // a second pause would cancel the browser's resumption after a call
  }

  readonly #play = (): void => {
    // If this fails, for example because the page's policy forbids blob: URLs, the room still plays.
    if (this.#state === "playing") this.#element?.play().catch(() => undefined);
  };

  readonly #changed = (): void => {
    const element = this.#element!;
    const { paused } = element;
    const wanted = this.#state === "playing";
    if (paused ? wanted : this.#wasSuspended) this.#suspended((this.#wasSuspended = paused), paused === wanted);
    if (!paused && this.#state === "paused") element.pause(); // the system has resumed a room that the user had paused
  };

  #acquire(): HTMLAudioElement {
    const element = unused ?? document.createElement("audio");
    unused = undefined;
    if (!urls.has(this.#seconds)) urls.set(this.#seconds, URL.createObjectURL(inaudibleFile(this.#seconds, isAndroid() ? peak : 0)));
    document.addEventListener("resume", this.#play); // Chromium pauses the elements of a page that it freezes
    return Object.assign(element, { src: urls.get(this.#seconds), loop: true, onpause: this.#changed, onplaying: this.#changed });
  }

  #release(): void {
    const element = (unused = this.#element!);
    document.removeEventListener("resume", this.#play);
    this.#element = undefined;
    this.#wasSuspended = false;
    element.onpause = element.onplaying = null;
    element.removeAttribute("src");
    element.load();
  }
}

/** unlockElement lets an element play later without a tap. Safari grants that to each element that is started during a user gesture. */
export function unlockElement(element: HTMLMediaElement): void {
  element.play().catch(() => undefined);
  element.pause();
}

/** inaudibleFile returns a WAV file with the tone. */
function inaudibleFile(seconds: number, amplitude: number): Blob {
  const samples = Int16Array.from({ length: seconds * rate }, (_, i) => Math.round(amplitude * Math.sin((2 * Math.PI * hertz * i) / rate)));
  const words = (...values: number[]) => new Uint32Array(values);
  const format = words(16, 0x1_0001 /* PCM, mono */, rate, 2 * rate, 0x10_0002 /* 16 bits in 2 bytes */);
  return new Blob(["RIFF", words(36 + samples.byteLength), "WAVEfmt ", format, "data", words(samples.byteLength), samples], { type: "audio/wav" });
}
