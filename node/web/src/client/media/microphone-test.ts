import type { Verdict } from "../core/sound-check.ts";
import { judge } from "../core/sound-check.ts";
import { sleep } from "../room/sleep.ts";
import { capture, Ear } from "./capture.ts";
import type { Sound } from "./microphone.ts";

/** The length of a test recording. */
export const testMs = 5_000;
const progressMs = 60;

interface Options {
  sound: Sound;
  /** The track that the room already has, if any. Safari mutes it when a page captures a second one. */
  captured: MediaStreamTrack | null;
  /** Called repeatedly with the level, from 0 to 1, and the time that is left. */
  progress: (level: number, leftMs: number) => void;
  signal: AbortSignal;
}

/** testMicrophone records five seconds of audio and classifies its level. It sends nothing. It rejects if capture fails or signal is aborted. */
export async function testMicrophone({ sound, captured, progress, signal }: Options): Promise<{ recording: Blob; verdict: Verdict }> {
  const track = captured?.readyState === "live" ? captured.clone() : (await capture(sound.filters, sound.device, sound.music)).getAudioTracks()[0];
  if (!track) throw new DOMException("no track", "NotFoundError");
  track.enabled = true;
  const ear = new Ear(track);
  try {
    const recorder = new MediaRecorder(new MediaStream([track]), { audioBitsPerSecond: 128_000 });
    const recorded = new Promise<Blob>((resolve) => (recorder.ondataavailable = ({ data }) => resolve(data)));
    recorder.start();
    for (const end = performance.now() + testMs; performance.now() < end && !signal.aborted; await sleep(progressMs, signal)) {
      progress(ear.level(), end - performance.now());
    }
    if (recorder.state !== "inactive") recorder.stop(); // it stops by itself if the device is unplugged
    signal.throwIfAborted();
    const recording = await recorded;
    if (recording.size === 0) return { recording, verdict: "silent" };
    const audio = await ear.context.decodeAudioData(await recording.arrayBuffer());
    return { recording, verdict: judge(audio.getChannelData(0), audio.sampleRate) };
  } finally {
    ear.close();
    track.stop();
  }
}
