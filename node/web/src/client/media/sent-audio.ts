/** How much audio is kept. Nodes accept the last 80 seconds. */
const keptMs = 80_000;
const frameMs = 20;
/** Packets at this level in -dBov come from a muted track, and are not kept. */
const mutedLevel = 120;
/** The share by which the audio clock may be slower than the page's. */
const drift = 0.0003;

/** SentPacket is an Opus packet of 20 ms. at is when its last sample was captured, by performance.now. */
export interface SentPacket {
  at: number;
  level: number;
  data: Uint8Array;
}

declare const MediaStreamTrackProcessor: new (init: { track: MediaStreamTrack; maxBufferSize: number }) => { readable: ReadableStream<AudioData> };

/** keepsSentAudio reports whether the browser can use SentAudio. */
export function keepsSentAudio(): boolean {
  return "MediaStreamTrackProcessor" in globalThis && "AudioEncoder" in globalThis;
}

/** Clock converts the timestamps of one track to performance.now. */
interface Clock {
  offset: number;
}

/** SentAudio keeps the recent audio of a microphone as Opus. It has its own encoder, because WebRTC encodes nothing without a connection. */
export class SentAudio {
  #packets: Array<SentPacket & { clock: Clock }> = []; // at is the track's timestamp
  #track: MediaStreamTrack | undefined;
  #reader: ReadableStreamDefaultReader<AudioData> | undefined;

  /** follow switches to another track, or stops. */
  follow(track: MediaStreamTrack | undefined): void {
    if (track === this.#track) return;
    this.#track = track;
    this.#reader?.cancel().catch(() => undefined);
    this.#reader = track?.readyState === "live" ? new MediaStreamTrackProcessor({ track, maxBufferSize: 500 }).readable.getReader() : undefined;
    if (this.#reader) this.#encode(this.#reader).catch(() => undefined); // the recording then has the gap, as in other browsers
  }

  clear(): void {
    this.#packets = [];
  }

  /** packets returns what is kept, in order. */
  packets(): SentPacket[] {
    return this.#packets.map(({ at, level, data, clock }) => ({ at: at + clock.offset, level, data }));
  }

  async #encode(reader: ReadableStreamDefaultReader<AudioData>): Promise<void> {
    const clock: Clock = { offset: Infinity };
    const levels: Array<{ end: number; level: number }> = []; // of the input that has not been encoded
    const output = (chunk: EncodedAudioChunk) => {
      const at = chunk.timestamp / 1000 + frameMs;
      const level = Math.min(127, ...levels.filter(({ end }) => end <= at + 1).map((each) => each.level));
      while ((levels[0]?.end ?? Infinity) < at - frameMs / 2) levels.shift();
      const data = new Uint8Array(chunk.byteLength);
      chunk.copyTo(data);
      if (level < mutedLevel && reader === this.#reader) this.#packets.push({ at, level, data, clock });
      while (this.#packets[0] && this.#packets[0].at + this.#packets[0].clock.offset < performance.now() - keptMs) this.#packets.shift();
    };
    const encoder = new AudioEncoder({ output, error: () => undefined }); // encode throws after an error
    try {
      for (let { value } = await reader.read(); value; { value } = await reader.read()) {
        const { sampleRate, numberOfChannels, timestamp, duration } = value;
        if (encoder.state === "unconfigured") encoder.configure({ codec: "opus", sampleRate, numberOfChannels, bitrate: 32_000 * numberOfChannels });
        const end = (timestamp + duration) / 1000;
        clock.offset = Math.min(clock.offset + (duration / 1000) * drift, performance.now() - end);
        levels.push({ end, level: levelOf(value) });
        encoder.encode(value);
        value.close();
      }
    } finally {
      if (encoder.state !== "closed") encoder.close();
    }
  }
}

/** levelOf returns the level of the first channel in -dBov (RFC 6464). */
function levelOf(audio: AudioData): number {
  const samples = new Float32Array(audio.numberOfFrames);
  audio.copyTo(samples, { planeIndex: 0, format: "f32-planar" });
  const power = samples.reduce((sum, sample) => sum + sample * sample, 0) / samples.length;
  return Math.max(0, Math.min(127, Math.round(-10 * Math.log10(power))));
}
