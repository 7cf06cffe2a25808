// The audio that a listener has missed, between the node's catch-up stream and the decoder. Times are in milliseconds.

/** Point identifies a packet of a room's program. */
export interface Point {
  /** When it reached the node, by the node's clock. */
  at: number;
  /** Its RTP timestamp. Each node has its own. */
  timestamp: number;
}

/** Packet is a record of the catch-up stream. */
export interface Packet extends Point {
  /** In -dBov, or the kind of a record that has no payload. */
  level: number;
  payload: Uint8Array;
}

/** Frame is an Opus packet with its time in the audio that is played. */
export interface Frame {
  time: number;
  payload: Uint8Array;
}

const headerSize = 15;
const recordEnded = 255;
/** Packets with this level or a lower volume count as a pause. */
const quietLevel = 55;
/** Longer pauses are shortened to this length. */
const pauseMaxMs = 400;
/** Timestamps that differ from the clock by more than this come from different streams. */
const toleranceMs = 3_000;
/** How late a packet may reach the node without being taken for a pause. */
const jitterMs = 120;
/** An Opus packet with silence, and its length. */
const silence = Uint8Array.of(0xf8, 0xff, 0xfe);
const silenceMs = 20;

/** PacketParser splits a catch-up stream into records. */
export class PacketParser {
  #rest = new Uint8Array();

  push(chunk: Uint8Array): Packet[] {
    const bytes = new Uint8Array(this.#rest.length + chunk.length);
    bytes.set(this.#rest);
    bytes.set(chunk, this.#rest.length);
    const view = new DataView(bytes.buffer);
    const packets: Packet[] = [];
    let from = 0;
    while (from + headerSize <= bytes.length) {
      const end = from + headerSize + view.getUint16(from + 13);
      if (end > bytes.length) break;
      const at = Number(view.getBigUint64(from));
      packets.push({ at, timestamp: view.getUint32(from + 8), level: view.getUint8(from + 12), payload: bytes.subarray(from + headerSize, end) });
      from = end;
    }
    this.#rest = bytes.subarray(from);
    return packets;
  }
}

/** pointAt returns a point of which only the time is known. */
export function pointAt(at: number): Point {
  return { at, timestamp: Math.round(at * 48) >>> 0 };
}

/** distance returns by how much a point follows another. It is exact if both come from the same node. */
export function distance(from: Point, to: Point): number {
  const byTimestamp = ((to.timestamp - from.timestamp) | 0) / 48;
  return Math.abs(byTimestamp - (to.at - from.at)) < toleranceMs ? byTimestamp : to.at - from.at;
}

/** duration returns the length of an Opus packet (RFC 6716 §3.1). */
export function duration([toc = 0, count = 0]: Uint8Array): number {
  const config = toc >> 3;
  const frame = config < 12 ? [10, 20, 40, 60][config % 4]! : config < 16 ? 10 << (config % 2) : 2.5 * (1 << (config % 4));
  return frame * [1, 2, 2, count & 63][toc & 3]!;
}

/** Placed is a packet with its position: the time since the last packet that the listener heard live. */
type Placed<T extends Point> = T & { position: number };

/** Backlog orders the packets that follow a point, removes duplicates, shortens pauses and turns the rest into continuous frames. */
export class Backlog {
  /** The position up to which the backlog is complete. */
  known = 0;
  /** The position at which the last speech ends. */
  speechEnd = 0;
  /** Whether no more packets will arrive. */
  ended = false;

  #queue: Array<Placed<Packet>> = [];
  #received: Placed<Point>; // the last packet that was added
  #taken: Placed<Point>; // the last packet that has left the queue
  #position = silenceMs; // the end of the frames that were taken
  #time = 0; // the same, in the audio that is played
  #pause = pauseMaxMs; // the length of the current pause; playback starts with speech
  readonly #frames: Array<{ time: number; position: number }> = []; // of the frames that may not have been played

  /** heard is the last packet that the listener has heard. */
  constructor(heard: Point) {
    this.#received = this.#taken = { ...heard, position: 0 };
  }

  /** positionOf returns the position of a point. */
  positionOf(point: Point): number {
    return this.#received.position + distance(this.#received, point);
  }

  /** clockAt returns the time of a position on the node's clock. */
  clockAt(position: number): number {
    return this.#received.at + position - this.#received.position;
  }

  /** add adds records. Packets that are not newer than those of earlier calls are ignored. */
  add(records: readonly Packet[]): void {
    for (const packet of records.filter(({ payload }) => payload.length > 0).sort((a, b) => distance(b, a))) {
      const position = this.positionOf(packet);
      if (position <= this.#received.position) continue;
      this.#queue.push((this.#received = { ...packet, position }));
      this.known = Math.max(this.known, position + duration(packet.payload));
      if (packet.level < quietLevel) this.speechEnd = position + duration(packet.payload);
    }
    for (const { at, level } of records.filter(({ payload }) => payload.length === 0)) {
      this.known = Math.max(this.known, this.#received.position + at - this.#received.at);
      this.ended ||= level === recordEnded;
    }
  }

  /** discard forgets the packets that have not been taken, so that they can be fetched again. */
  discard(): void {
    this.#queue = [];
    this.#received = this.#taken;
    this.known = this.#position;
    this.speechEnd = Math.min(this.speechEnd, this.#position);
    this.ended = false;
  }

  /** retract takes back up to ms of the pause at the end, because the node may have been missing audio. */
  retract(ms: number): void {
    this.known = Math.max(this.#received.position, this.known - ms);
  }

  /** drained reports whether all packets have been taken. */
  get drained(): boolean {
    return this.#queue.length === 0;
  }

  /**
   * take removes and returns the frames that start before a time of the audio that is played. If pad is set, the pause after the last
   * speech is not shortened.
   */
  take(until: number, pad = false): Frame[] {
    const frames: Frame[] = [];
    const pauseMax = () => (pad && this.#position >= this.speechEnd ? Infinity : pauseMaxMs);
    const emit = (payload: Uint8Array, quiet: boolean) => {
      const length = duration(payload);
      this.#pause = quiet ? this.#pause + length : 0;
      if (this.#pause <= pauseMax()) {
        frames.push({ time: this.#time, payload });
        this.#frames.push({ time: this.#time, position: this.#position });
        this.#time += length;
      }
      this.#position += length;
    };
    while (this.#time < until) {
      const next = this.#queue[0];
      if ((next?.position ?? this.known - jitterMs) - this.#position >= silenceMs) {
        if (this.#pause >= pauseMax()) this.#position = (next?.position ?? this.known - jitterMs) - silenceMs;
        emit(silence, true);
      } else if (next) {
        this.#queue.shift();
        this.#taken = next;
        this.#position = next.position;
        emit(next.payload, next.level >= quietLevel);
      } else break;
    }
    return frames;
  }

  /** playedAt returns the position that is played at a time. The times of successive calls must not decrease. */
  playedAt(time: number): number {
    while ((this.#frames[1]?.time ?? Infinity) <= time) this.#frames.shift();
    return this.#frames[0]?.position ?? 0;
  }
}

/** The speeds of playback. Speech is easy to follow at the first, and the second applies while the listener is more than farMs behind. */
export const usualRate = 1.25;
const farRate = 1.5;
const farMs = 20_000;
/** Playback slows to real time if less than lowMs of audio is left, until there is highMs again. */
const lowMs = 450;
const highMs = 600;

/** rateOf returns the speed at which to play, given the current one and the positions of playback and of the live audio. */
export function rateOf(backlog: Backlog, played: number, live: number, current: number): number {
  if (backlog.known - played < (current === 1 ? highMs : lowMs)) return 1;
  return live - played > farMs ? farRate : usualRate;
}

/** The shortest pause in which playback returns to the live audio. */
const rejoinPauseMs = 200;
/** Speech that is left to play at that moment must end this soon after the pause began, or it could overlap the next words. */
const restEndsMs = 560;
/** How far the backlog may trail the live audio at that moment. */
const lagMaxMs = 120;

/** mayRejoin reports whether the live audio is in a pause, and all speech before it has been played or is about to be. */
export function mayRejoin({ known, speechEnd }: Backlog, played: number, live: number): boolean {
  const rest = (speechEnd - played) / usualRate;
  return known - speechEnd >= rejoinPauseMs && live >= speechEnd && live - known <= lagMaxMs && (rest <= 0 || live - speechEnd + rest <= restEndsMs);
}
