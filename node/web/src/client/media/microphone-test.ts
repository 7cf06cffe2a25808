import type { Filters } from "./capture.ts";
import { capture, Ear } from "./capture.ts";

/** MicrophoneTest meters a microphone without sending it. It has its own file so that it loads on demand. */
export class MicrophoneTest {
  readonly #stream: MediaStream;
  readonly #ear: Ear;

  private constructor(stream: MediaStream, track: MediaStreamTrack) {
    this.#stream = stream;
    this.#ear = new Ear(track);
  }

  /** open rejects as capture does. */
  static async open({ filters, device, music }: { filters: Filters; device: string; music: boolean }): Promise<MicrophoneTest> {
    const stream = await capture(filters, device, music);
    const track = stream.getAudioTracks()[0];
    if (!track) throw new DOMException("no track", "NotFoundError");
    return new MicrophoneTest(stream, track);
  }

  level(): number {
    return this.#ear.level();
  }

  close(): void {
    this.#ear.close();
    for (const track of this.#stream.getTracks()) track.stop();
  }
}
