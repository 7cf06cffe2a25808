import type { Verdict } from "../core/sound-check.ts";
import { judge } from "../core/sound-check.ts";
import { sleep } from "../room/sleep.ts";
import type { Sound } from "./capture.ts";
import { Input } from "./input.ts";

/** The length of a test recording. */
export const testMs = 5_000;
const progressMs = 60;
/** How long a test waits for the noise filter's model. */
const loadMs = 5_000;

interface Options {
  sound: Sound;
  /** The track that the room already has, if any. Safari mutes it when a page captures a second one. */
  captured: MediaStreamTrack | null;
  /** Called repeatedly with the level, from 0 to 1, and the time that is left. */
  progress: (level: number, leftMs: number) => void;
  signal: AbortSignal;
}

export interface TestResult {
  /** What the room would hear. */
  recording: Blob;
  /** The same audio without the model, if that was in use. */
  unfiltered: Blob | undefined;
  verdict: Verdict;
}

const ignore = (): void => undefined;

/** testMicrophone records five seconds of audio and classifies its level. It sends nothing. It rejects if capture fails or signal is aborted. */
export async function testMicrophone(options: Options): Promise<TestResult> {
  const { sound, captured, progress, signal } = options;
  const withoutModel = { ...sound, filters: { ...sound.filters, model: false } };
  const live = captured?.readyState === "live" ? captured : undefined;
  const events = { captured: ignore, unplugged: ignore, interrupted: ignore };
  const input = new Input(live?.getSettings().noiseSuppression ? withoutModel : sound, events, ignore, live && (async () => live.clone()));
  try {
    await input.open();
    await input.loaded;
    const { graph } = input;
    if (!graph) throw new TypeError("the audio graph did not load");
    for (const end = performance.now() + loadMs; graph.hasModel === undefined && performance.now() < end && !signal.aborted;) await sleep(progressMs, signal);
    if (!graph.hasModel) await input.open(withoutModel); // the track must not change during the test
    graph.pin();
    input.setMuted(false);
    const recorders = [record(input.sent!), graph.hasModel ? record(input.track!) : undefined] as const;
    for (const end = performance.now() + testMs; performance.now() < end && !signal.aborted; await sleep(progressMs, signal)) {
      progress(graph.level(), end - performance.now());
    }
    const [recording, unfiltered] = await Promise.all([recorders[0](), recorders[1]?.()]);
    signal.throwIfAborted();
    const original = unfiltered ?? recording; // the leveller would hide clipping
    if (original.size === 0) return { recording, unfiltered, verdict: "silent" };
    const audio = await graph.context.decodeAudioData(await original.arrayBuffer());
    return { recording, unfiltered, verdict: judge(audio.getChannelData(0), audio.sampleRate) };
  } finally {
    input.close();
  }
}

/** record records a track until the returned function is called. */
function record(track: MediaStreamTrack): () => Promise<Blob> {
  const recorder = new MediaRecorder(new MediaStream([track]), { audioBitsPerSecond: 128_000 });
  const recorded = new Promise<Blob>((resolve) => (recorder.ondataavailable = ({ data }) => resolve(data)));
  recorder.start();
  return () => {
    if (recorder.state !== "inactive") recorder.stop(); // it stops by itself if the device is unplugged
    return recorded;
  };
}
