import type { Frame } from "../core/backlog.ts";
import { webmCluster, webmHeader, webmType } from "../core/webm.ts";

/** playsFrames reports whether the browser can use a FrameSink. */
export function playsFrames(): boolean {
  return "MediaSource" in globalThis && MediaSource.isTypeSupported(webmType);
}

/** FrameSink plays Opus frames on an audio element without gaps. The element keeps the pitch at any speed, also in a hidden tab. */
export class FrameSink {
  readonly #source = new MediaSource();
  readonly #pending = [webmHeader()];
  #buffer: SourceBuffer | undefined;
  #ending = false;

  constructor(element: HTMLAudioElement) {
    const url = URL.createObjectURL(this.#source);
    const opened = () => {
      URL.revokeObjectURL(url);
      this.#buffer = this.#source.addSourceBuffer(webmType);
      this.#buffer.addEventListener("updateend", () => this.#flush());
      this.#flush();
    };
    this.#source.addEventListener("sourceopen", opened, { once: true });
    element.srcObject = null;
    element.src = url;
  }

  write(frames: readonly Frame[]): void {
    if (frames.length > 0) this.#pending.push(webmCluster(frames));
    this.#flush();
  }

  /** end makes the element play the remaining frames and then end. */
  end(): void {
    this.#ending = true;
    this.#flush();
  }

  #flush(): void {
    if (!this.#buffer || this.#buffer.updating || this.#source.readyState !== "open") return;
    const next = this.#pending.shift();
    if (next) this.#buffer.appendBuffer(next);
    else if (this.#ending) this.#source.endOfStream();
  }
}
