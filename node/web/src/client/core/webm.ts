// A minimal WebM writer for one Opus track, because Media Source Extensions do not accept Ogg. See RFC 9559 for the elements.
import type { Frame } from "./backlog.ts";

export const webmType = 'audio/webm; codecs="opus"';

const uint16 = (n: number): number[] => [(n >> 8) & 255, n & 255];
const uint32 = (n: number): number[] => [...uint16(n >>> 16), ...uint16(n)];
const ascii = (text: string): number[] => [...new TextEncoder().encode(text)];

/** element returns an EBML element with a size field of four bytes. */
function element(id: number, ...parts: number[][]): number[] {
  const body = parts.flat();
  const name = uint32(id);
  return [...name.slice(name.findIndex(Boolean)), ...uint32(0x1000_0000 | body.length), ...body];
}

/** webmHeader returns the initialization segment. Times are in milliseconds. Mono packets play on both channels. */
export function webmHeader(): Uint8Array<ArrayBuffer> {
  const opusHead = [...ascii("OpusHead"), 1, 2, 0, 0, 0x80, 0xbb, 0, 0, 0, 0, 0];
  const audio = element(0xe1, element(0xb5, [0x47, 0x3b, 0x80, 0]), element(0x9f, [2])); // 48 kHz as a float, and two channels
  const track = element(0xae, element(0xd7, [1]), element(0x73c5, [1]), element(0x83, [2]), element(0x86, ascii("A_OPUS")), element(0x63a2, opusHead), audio);
  return Uint8Array.from([
    ...element(0x1a45dfa3, element(0x4282, ascii("webm")), element(0x4287, [4]), element(0x4285, [2])),
    ...uint32(0x18538067), // the segment, whose size is unknown
    0xff,
    ...element(0x1549a966, element(0x2ad7b1, uint32(1_000_000))),
    ...element(0x1654ae6b, track),
  ]);
}

/** webmCluster returns a media segment. The frames must span less than 32 seconds. */
export function webmCluster(frames: readonly Frame[]): Uint8Array<ArrayBuffer> {
  const start = Math.round(frames[0]?.time ?? 0);
  const blocks = frames.map(({ time, payload }) => element(0xa3, [0x81, ...uint16(Math.round(time) - start), 0x80, ...payload]));
  return Uint8Array.from(element(0x1f43b675, element(0xe7, uint32(start)), ...blocks));
}
