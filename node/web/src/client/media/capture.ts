import { meter } from "../core/level.ts";

/** What browsers do to a voice before it is sent. All three off is right for music, and for measuring. */
export interface Filters {
  echo: boolean;
  noise: boolean;
  gain: boolean;
}

/** capture asks the person for a microphone. It rejects with a DOMException where there is none or it is refused. */
export async function capture(filters: Filters, device: string, music = false): Promise<MediaStream> {
  const devices = navigator.mediaDevices as MediaDevices | undefined; // absent on pages that are not secure
  if (!devices) throw new DOMException("microphones are for secure pages", "SecurityError");
  return devices.getUserMedia({
    audio: {
      echoCancellation: filters.echo && !music,
      noiseSuppression: filters.noise && !music,
      autoGainControl: filters.gain && !music,
      channelCount: music ? 2 : 1,
      ...(device === "" ? {} : { deviceId: { exact: device } }),
    },
  });
}

/** Ear meters a copy of a track, which stays open while the track itself is muted. */
export class Ear {
  readonly context = new AudioContext();
  readonly #track: MediaStreamTrack;
  readonly #analyser = this.context.createAnalyser();
  readonly #samples: Float32Array<ArrayBuffer>;

  constructor(original: MediaStreamTrack) {
    this.#track = original.clone();
    this.#track.enabled = true;
    this.#analyser.fftSize = 1024;
    this.#samples = new Float32Array(this.#analyser.fftSize);
    this.context.createMediaStreamSource(new MediaStream([this.#track])).connect(this.#analyser);
    this.context.resume().catch(() => undefined); // it rejects if the context is closed first
  }

  /** level is how loud it is now, 0…1. */
  level(): number {
    this.#analyser.getFloatTimeDomainData(this.#samples);
    return meter(this.#samples);
  }

  /** silent reports whether the last call to level saw digital silence. A working microphone has noise even in a quiet room. */
  get silent(): boolean {
    return this.context.state === "running" && this.#samples.every((sample) => Math.abs(sample) < 1e-5);
  }

  close(): void {
    this.#track.stop();
    void this.context.close();
  }
}
