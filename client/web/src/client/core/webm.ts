// A minimal WebM writer for one Opus track, because Media Source Extensions do not accept Ogg. See RFC 9559 for the elements.
import type { Frame } from "./backlog.ts";

export const webmType = 'audio/webm; codecs="opus"';

const uint16 = (n: number): number[] => [(n >> 8) & 255, n & 255];
const uint32 = (n: number): number[] => [...uint16(n >>> 16), ...uint16(n)];
const float32 = (n: number): number[] => uint32(new Uint32Array(Float32Array.of(n).buffer)[0]!);
const ascii = (text: string): number[] => [...new TextEncoder().encode(text)];

/** element returns an EBML element with a size field of four bytes. */
function element(id: number, ...parts: number[][]): number[] {
  const body = parts.flat();
  const name = uint32(id);
  return [...name.slice(name.findIndex(Boolean)), ...uint32(0x1000_0000 | body.length), ...body];
}

const ebml = (): number[] => element(0x1a45dfa3, element(0x4282, ascii("webm")), element(0x4287, [4]), element(0x4285, [2]));
const segmentID = 0x18538067;

/** metadata describes a segment whose times are in milliseconds. Mono packets play on both channels. */
function metadata(duration: number[] = []): number[] {
  const opusHead = [...ascii("OpusHead"), 1, 2, 0, 0, 0x80, 0xbb, 0, 0, 0, 0, 0];
  const audio = element(0xe1, element(0xb5, float32(48_000)), element(0x9f, [2]));
  const track = element(0xae, element(0xd7, [1]), element(0x73c5, [1]), element(0x83, [2]), element(0x86, ascii("A_OPUS")), element(0x63a2, opusHead), audio);
  return [...element(0x1549a966, element(0x2ad7b1, uint32(1_000_000)), duration), ...element(0x1654ae6b, track)];
}

function cluster(frames: readonly Frame[]): number[] {
  const start = Math.round(frames[0]?.time ?? 0);
  const blocks = frames.map(({ time, payload }) => element(0xa3, [0x81, ...uint16(Math.round(time) - start), 0x80, ...payload]));
  return element(0x1f43b675, element(0xe7, uint32(start)), ...blocks);
}

/** webmHeader returns the initialization segment of a stream, whose size is unknown. */
export function webmHeader(): Uint8Array<ArrayBuffer> {
  return Uint8Array.from([...ebml(), ...uint32(segmentID), 0xff, ...metadata()]);
}

/** webmCluster returns a media segment of a stream. The frames must span less than 32 seconds. */
export function webmCluster(frames: readonly Frame[]): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(cluster(frames));
}

/** webmFile returns a complete file. The frames must start at time 0, and ms must be less than 32 seconds. */
export function webmFile(frames: readonly Frame[], ms: number): Uint8Array<ArrayBuffer> {
  return Uint8Array.from([...ebml(), ...element(segmentID, metadata(element(0x4489, float32(ms))), cluster(frames))]);
}
