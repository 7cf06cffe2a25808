/** How much audio is kept. Nodes accept the last three minutes. */
export const keptMs = 180_000;
const frameMs = 20;
/** Packets at this level in -dBov come from a muted track, and are not kept. */
const mutedLevel = 120;
/** The share by which the audio clock may be slower than the page's. */
const drift = 0.0003;
/** A smaller step in the timestamps of the capture is jitter, and not a gap. */
const gapMs = 100;
/** The encoder runs all the time and is rarely heard, so it has the complexity that browsers use on phones. */
const opus = { complexity: 5 };

/** SentPacket is an Opus packet of 20 ms. at is when its last sample was captured, by performance.now. */
export interface SentPacket {
  at: number;
  level: number;
  data: Uint8Array;
}

declare const MediaStreamTrackProcessor: new (init: { track: MediaStreamTrack; maxBufferSize: number }) => { readable: ReadableStream<AudioData> };

/** Clock converts the timestamps of one track to performance.now. */
interface Clock {
  offset: number;
}

/** SentAudio keeps the recent audio of a microphone as Opus. It has its own encoder, because WebRTC encodes nothing without a connection. */
export class SentAudio {
  #packets: Array<SentPacket & { clock: Clock }> = []; // at is the track's timestamp
  #track: MediaStreamTrack | undefined;
  #reader: ReadableStreamDefaultReader<AudioData> | undefined;

  /** active reports whether audio is being kept. */
  get active(): boolean {
    return !!this.#reader;
  }

  /** follow switches to another track, or stops. */
  follow(track: MediaStreamTrack | undefined): void {
    if (track === this.#track) return;
    this.#track = track;
    this.#reader?.cancel().catch(() => undefined);
    this.#reader = track?.readyState === "live" ? new MediaStreamTrackProcessor({ track, maxBufferSize: 500 }).readable.getReader() : undefined;
    const reader = this.#reader;
    if (reader) this.#encode(reader).catch(() => reader === this.#reader && (this.#reader = undefined)); // the recording then has the gap
  }

  clear(): void {
    this.#packets = [];
  }

  /** take removes and returns the packets whose times are wanted, in order. */
  take(wanted: (at: number) => boolean): SentPacket[] {
    const taken = this.#packets.map(({ at, level, data, clock }) => ({ at: at + clock.offset, level, data })).filter(({ at }) => wanted(at));
    this.#packets = this.#packets.filter(({ at, clock }) => !wanted(at + clock.offset));
    return taken;
  }

  async #encode(reader: ReadableStreamDefaultReader<AudioData>): Promise<void> {
    const clock: Clock = { offset: Infinity };
    // The encoder's timestamps ignore gaps in its input. Packets are therefore matched with their input by position, which counts
    // the milliseconds of audio. shift converts a position to the track's timestamp.
    const inputs: Array<{ from: number; until: number; shift: number; level: number }> = []; // not completely encoded
    let [read, encoded, shift] = [0, 0, Infinity];
    const output = (chunk: EncodedAudioChunk) => {
      while (inputs[0] && inputs[0].until < encoded + 1) inputs.shift();
      encoded += frameMs;
      const own = inputs.filter(({ from }) => from < encoded - 1);
      const at = encoded + (own.at(-1)?.shift ?? shift);
      const level = Math.min(127, ...own.map((each) => each.level));
      const data = new Uint8Array(chunk.byteLength);
      chunk.copyTo(data);
      if (level < mutedLevel && reader === this.#reader) this.#packets.push({ at, level, data, clock });
      while (this.#packets[0] && this.#packets[0].at + this.#packets[0].clock.offset < performance.now() - keptMs) this.#packets.shift();
    };
    const encoder = new AudioEncoder({ output, error: () => undefined }); // encode throws after an error
    try {
      for (let { value } = await reader.read(); value; { value } = await reader.read()) {
        const { sampleRate, numberOfChannels, timestamp, duration } = value;
        if (encoder.state === "unconfigured") encoder.configure({ codec: "opus", sampleRate, numberOfChannels, bitrate: 32_000 * numberOfChannels, opus });
        const end = (timestamp + duration) / 1000;
        clock.offset = Math.min(clock.offset + (duration / 1000) * drift, performance.now() - end);
        const from = read;
        read += (value.numberOfFrames * 1000) / sampleRate;
        if (Math.abs(end - read - shift) > gapMs) shift = end - read;
        inputs.push({ from, until: read, shift, level: levelOf(value) });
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
