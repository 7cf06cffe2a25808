// Turns an excerpt of a recording, which is an Ogg Opus file (RFC 7845), into the records of a catch-up stream.
import type { Packet } from "./backlog.ts";
import { duration, pointAt } from "./backlog.ts";

/** Excerpt is about a minute of a recording. Its long pauses are shortened. Times are in milliseconds, by the node's clock. */
export interface Excerpt {
  ogg: Uint8Array;
  from: number;
  /** The start of the next excerpt. */
  until: number;
}

const pageHeaderSize = 27;
/** A packet of at most this size is silent. */
const silentSize = 3;
/** Silence of this length may be a pause that the node has shortened. */
const pauseMs = 500;

/** oggPackets returns the audio packets of an Ogg Opus file. It ignores a truncated last page. */
export function oggPackets(file: Uint8Array): Uint8Array[] {
  const packets: Uint8Array[] = [];
  let packet: number[] = [];
  for (let at = 0; at + pageHeaderSize <= file.length;) {
    const sizes = file.subarray(at + pageHeaderSize, at + pageHeaderSize + file[at + pageHeaderSize - 1]!);
    at += pageHeaderSize + sizes.length;
    for (const size of sizes) {
      if (at + size > file.length) return packets.slice(2);
      packet.push(...file.subarray(at, (at += size)));
      if (size === 255) continue;
      packets.push(Uint8Array.from(packet));
      packet = [];
    }
  }
  return packets.slice(2); // the first two are headers
}

/** recordsOf returns an excerpt's audible packets, and a record that marks its end. It divides the removed time among the pauses. */
export function recordsOf({ ogg, from, until }: Excerpt): Packet[] {
  const packets = oggPackets(ogg).filter(({ length }) => length > 0);
  let silentMs = 0;
  const pauses = packets.map((payload) => {
    const before = silentMs;
    silentMs = payload.length > silentSize ? 0 : silentMs + duration(payload);
    return before < pauseMs && silentMs >= pauseMs;
  });
  const removed = Math.max(0, until - from - packets.reduce((sum, payload) => sum + duration(payload), 0));
  const extension = removed / pauses.filter(Boolean).length;
  const records: Packet[] = [];
  let at = from;
  for (const [i, payload] of packets.entries()) {
    if (payload.length > silentSize) records.push({ ...pointAt(at), level: 0, payload });
    at += duration(payload) + (pauses[i] ? extension : 0);
  }
  return [...records, { ...pointAt(until), level: 0, payload: new Uint8Array() }];
}
