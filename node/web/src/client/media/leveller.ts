import { framesPerSecond, Tracker } from "../core/loudness.ts";

const pollMs = 100;
/** The number of consecutive polls without new audio after which the context counts as stalled. */
const stalledPolls = 3;
/** The leveller becomes active below the first gain and inactive above the second, in dB. */
const activeBelow = -2;
const inactiveAbove = -0.5;
/** The number of frames without speech that make a pause, in which a change of tracks is inaudible. */
const pauseFrames = 10;

/**
 * Leveller attenuates a speaker who is louder than -23 LUFS. It complements the browser's automatic gain control, which
 * raises a quiet speaker to that loudness but does not lower a loud one. Because it never amplifies, it can neither
 * raise noise nor clip.
 *
 * Web Audio adds delay and can be suspended, so the caller sends the output only while the leveller is active, and
 * otherwise sends the microphone's own track. The audio does not pass through the main thread: a throttled timer slows
 * the adaptation but cannot cause a gap.
 */
export class Leveller {
  /** output is the attenuated track. */
  readonly output: MediaStreamTrack;
  /** active reports whether the speaker needs attenuation and the output works. */
  active = false;

  readonly #context: AudioContext;
  readonly #changed: () => void;
  readonly #source: MediaStreamAudioSourceNode;
  readonly #analyser: AnalyserNode;
  readonly #gain: GainNode;
  readonly #samples: Float32Array<ArrayBuffer>;
  readonly #tracker: Tracker;
  readonly #timer: ReturnType<typeof setInterval>;
  #position = 0; // samples of the context's timeline that have been analysed or skipped
  #idlePolls = 0;
  #sinceSpeech = 0; // frames

  /** The constructor throws if the browser cannot process the microphone. changed is called when active changes. */
  constructor(context: AudioContext, microphone: MediaStreamTrack, changed: () => void) {
    this.#context = context;
    this.#changed = changed;
    this.#tracker = new Tracker(context.sampleRate);
    this.#analyser = context.createAnalyser();
    this.#analyser.fftSize = 32768; // the maximum, 0.7 s, covers most of the interval of a background page's timer
    this.#samples = new Float32Array(this.#analyser.fftSize);
    this.#gain = context.createGain();
    const destination = context.createMediaStreamDestination();
    destination.channelCount = 1;
    this.#source = context.createMediaStreamSource(new MediaStream([microphone])); // silent while muted, so the gain holds
    this.#source.connect(this.#analyser);
    this.#source.connect(this.#gain).connect(destination);
    this.output = destination.stream.getAudioTracks()[0]!;
    this.output.contentHint = microphone.contentHint;
    this.output.enabled = microphone.enabled;
    this.#timer = setInterval(this.#poll, pollMs);
    context.addEventListener("statechange", this.#poll);
  }

  close(): void {
    clearInterval(this.#timer);
    this.#context.removeEventListener("statechange", this.#poll);
    this.#source.disconnect();
    this.output.stop();
  }

  readonly #poll = (): void => {
    this.#idlePolls = this.#analyse() ? 0 : this.#idlePolls + 1;
    const gain = Math.min(0, this.#tracker.gain);
    let active = this.active;
    if (this.#context.state !== "running" || this.#idlePolls >= stalledPolls) active = false;
    else {
      this.#gain.gain.setTargetAtTime(10 ** (gain / 20), this.#context.currentTime, 0.05);
      if (this.#sinceSpeech >= pauseFrames) active = gain < (active ? inactiveAbove : activeBelow);
    }
    if (active === this.active) return;
    this.active = active;
    this.#changed();
  };

  /** analyse passes the frames since the last call to the tracker and reports whether there were any. */
  #analyse(): boolean {
    const { currentTime, sampleRate } = this.#context;
    this.#analyser.getFloatTimeDomainData(this.#samples);
    const end = Math.round(currentTime * sampleRate);
    const start = end - this.#samples.length;
    const size = Math.round(sampleRate / framesPerSecond);
    const from = (this.#position = Math.max(this.#position, start));
    for (; this.#position + size <= end; this.#position += size) {
      const at = this.#position - start;
      this.#sinceSpeech = this.#tracker.add(this.#samples.subarray(at, at + size)) ? 0 : this.#sinceSpeech + 1;
    }
    return this.#position > from;
  }
}
