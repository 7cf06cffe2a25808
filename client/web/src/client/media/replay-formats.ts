import type { RecordingFormat } from "../core/page-api.ts";
import { canPlay, isApple } from "./platform.ts";

/** Apple's engine spells the codec of MP4 with a capital. */
const types: Record<RecordingFormat, string[]> = {
  opus: ["audio/ogg; codecs=opus"],
  m4a: ["audio/mp4; codecs=opus", "audio/mp4; codecs=Opus"],
  mp3: ["audio/mpeg"],
};

/**
 * replayFormats returns the formats in which this browser plays a recording, the preferred one first. Ogg has no index, so Apple's
 * engine may seek to the wrong words in it. An MP3 file that is not ready takes minutes to encode.
 */
export function replayFormats(mp3Ready = false): RecordingFormat[] {
  const order: RecordingFormat[] = !isApple() ? ["opus", "m4a", "mp3"] : mp3Ready ? ["mp3", "m4a", "opus"] : ["m4a", "opus", "mp3"];
  return order.filter((format) => types[format].some(canPlay));
}
