// A speaker's audio graph. It loads on demand, and the public client serves it as /client/v1-leveller.js.
import { Bypass } from "../core/bypass.ts";
import { meter } from "../core/level.ts";
import { appendLatest, target, Tracker } from "../core/loudness.ts";
import { Pace } from "../core/pace.ts";
import { isFirefox } from "../media/platform.ts";
import { NoiseFilter } from "./noise-filter.ts";
import { Tap } from "./tap.ts";

export { prefetchModel } from "./noise-filter.ts";

export const pollMs = 50;
/** After pauseFrames without speech, a change of tracks is inaudible. After restFrames, the user has probably finished a sentence. */
const [pauseFrames, restFrames] = [10, 35];
/** The wait before the model is tried again. It doubles each time. */
const retryMs = 10_000;
/** The meter precedes the model. So that a fan does not count as talking, it lowers by 16 dB what is within 8 dB of the recent minimum. */
const [floorReadings, floorMargin, floorCut] = [40, 0.15, 0.3];

/**
 * Graph filters, levels and meters a microphone, and mixes it with played audio:
 *
 *     track ─ leveller, or noise filter with the leveller's gain ─ voice ─┬─ mono output
 *     unmuted copy ─ meter                                  played audio ─┴─ stereo output
 *
 * The leveller only attenuates, because the browser's gain control already raises a quiet speaker. Web Audio and the model add delay
 * and can stop, so the graph has an output only while it is needed and works. Otherwise the caller sends the microphone's own track.
 */
export class Graph {
  readonly context: AudioContext;
  output: MediaStreamTrack | undefined;
  /** hasModel reports whether the model is ready to remove noise, even if it is bypassed. It is undefined until the model's first start or failure. */
  hasModel: boolean | undefined;
  /** running reports whether the audio thread works. */
  running = false;

  readonly #changed: () => void;
  readonly #nodes: Record<"input" | "leveller" | "direct" | "voice", GainNode>;
  readonly #mono: MediaStreamAudioDestinationNode;
  readonly #meter: AnalyserNode;
  readonly #metered = new Float32Array(1024);
  readonly #levels: number[] = [];
  readonly #tap: Tap;
  readonly #tracker: Tracker;
  readonly #pace = new Pace();
  readonly #timer: ReturnType<typeof setInterval>;
  #microphone: { track: MediaStreamTrack; copy: MediaStreamTrack; sources: AudioNode[] } | undefined;
  #stereo: MediaStreamAudioDestinationNode | undefined;
  #filter: NoiseFilter | undefined;
  #loading = false;
  #wanted = { model: false, level: false };
  #retry = { at: 0, afterMs: retryMs };
  #bypass = new Bypass();
  #pinned = false;
  #polled = 0; // the time of the last poll
  #sinceSpeech = Infinity; // frames

  /** The constructor throws if the browser has no Web Audio. changed is called when output, hasModel or mixing changes. */
  constructor(changed: () => void) {
    // A Bluetooth headset's rate can be 16 kHz. At any rate but the device's, Firefox uses a second audio thread, whose output its echo canceller does not see.
    const context = (this.context = new AudioContext({ latencyHint: "balanced", ...(!isFirefox() && { sampleRate: 48_000 }) }));
    const gain = () => context.createGain();
    const { input, leveller, direct, voice } = (this.#nodes = { input: gain(), leveller: gain(), direct: gain(), voice: gain() });
    this.#changed = changed;
    this.#mono = context.createMediaStreamDestination();
    this.#mono.channelCount = 1;
    input.connect(leveller).connect(direct).connect(voice).connect(this.#mono);
    this.#meter = context.createAnalyser();
    this.#meter.fftSize = this.#metered.length;
    this.#tap = new Tap(context, input);
    this.#tracker = new Tracker(context.sampleRate);
    this.#timer = setInterval(this.#poll, pollMs);
    const resume = () => context.resume().catch(() => undefined); // it rejects if the context is closed first
    context.onstatechange = () => {
      if (context.state === "suspended") void resume(); // an iPhone may leave it suspended after a call
      this.#poll();
    };
    void resume();
  }

  /** attach connects a microphone. The model applies only to a device, and not to a track that an app has synthesized. */
  attach(track: MediaStreamTrack, wanted: { model: boolean; level: boolean }): void {
    const copy = track.clone();
    copy.enabled = true;
    const sources = [track, copy].map((each) => this.context.createMediaStreamSource(new MediaStream([each])));
    sources[0]!.connect(this.#nodes.input);
    sources[1]!.connect(this.#meter);
    trackOf(this.#mono).contentHint = track.contentHint;
    this.#microphone = { track, copy, sources };
    this.#wanted = { ...wanted, model: wanted.model && "echoCancellation" in track.getSettings() };
    this.#poll();
  }

  detach(): void {
    for (const source of this.#microphone?.sources ?? []) source.disconnect();
    this.#microphone?.copy.stop();
    this.#microphone = undefined;
  }

  /** mix adds a node's output to the voice, until the returned function is called. */
  mix(played: AudioNode): () => void {
    const stereo = (this.#stereo = this.context.createMediaStreamDestination());
    const sources = [played, this.#nodes.voice];
    trackOf(stereo).contentHint = "music";
    for (const source of sources) source.connect(stereo);
    this.#poll();
    return () => {
      for (const source of sources) source.disconnect(stereo);
      this.#stereo = undefined;
      this.#poll();
      this.#changed();
      trackOf(stereo).stop();
    };
  }

  /** pin ends the bypass of the model permanently, so that the output stays the same track. It then also lacks noise that the detector would miss. */
  pin(): void {
    this.#pinned = true;
    this.#poll();
  }

  get mixing(): boolean {
    return !!this.#stereo;
  }

  /** speaking reports whether the user is unmuted and in the middle of a sentence. */
  get speaking(): boolean {
    return this.#sinceSpeech < restFrames;
  }

  /** level returns the microphone's level from 0 to 1, even while it is muted. */
  level(): number {
    this.#meter.getFloatTimeDomainData(this.#metered);
    const level = meter(this.#metered);
    appendLatest(this.#levels, level, floorReadings);
    return this.hasModel && level < Math.min(...this.#levels) + floorMargin ? Math.max(0, level - floorCut) : level;
  }

  /** silent reports whether the last call to level saw digital silence. A working microphone has noise even in a quiet room. */
  get silent(): boolean {
    return this.running && this.#metered.every((sample) => Math.abs(sample) < 1e-5);
  }

  close(): void {
    clearInterval(this.#timer);
    this.context.onstatechange = null;
    this.#wanted.model = false;
    this.#stopFilter();
    this.detach();
    trackOf(this.#mono).stop();
    void this.context.close();
  }

  readonly #poll = (): void => {
    const { context, output, hasModel } = this;
    this.#polled = performance.now();
    this.#pace.observe(this.#polled, context.currentTime * 1000);
    this.running = context.state === "running" && this.#pace.keepsUp;
    for (const frame of this.#tap.frames()) this.#sinceSpeech = this.#tracker.add(frame) ? 0 : this.#sinceSpeech + 1;
    const gain = this.#wanted.level ? Math.min(0, this.#tracker.gain) : 0;
    this.#pollFilter();
    if (this.hasModel !== hasModel) this.#nodes.direct.gain.value = this.hasModel ? 0 : 1;
    if (this.running) this.#nodes.leveller.gain.setTargetAtTime(10 ** (gain / 20), context.currentTime, 0.05);
    this.#pollBypass(gain);
    this.output = this.#chooseOutput();
    if (this.output !== output || this.hasModel !== hasModel) this.#changed();
  };

  #chooseOutput(): MediaStreamTrack | undefined {
    if (this.#stereo && this.running) return trackOf(this.#stereo);
    if (!this.#bypass.processed && !(this.#pinned && this.hasModel)) return undefined;
    return (this.hasModel && this.#filter?.thread.track) || trackOf(this.#mono);
  }

  /** pollBypass decides whether the microphone is processed. gain is in dB. */
  #pollBypass(gain: number): void {
    const filter = this.hasModel ? this.#filter : undefined;
    const { noisy = false, delayed = false } = filter?.report ?? {};
    if (filter || (this.running && this.#wanted.level)) this.#bypass.update({ pause: this.#sinceSpeech >= pauseFrames, gain, noisy, delayed });
    else this.#bypass = new Bypass();
    const sent = this.#bypass.settled || this.#pinned || this.mixing;
    filter?.control({ gain: sent ? 10 ** (gain / 20) : 1, speech: target - this.#tracker.gain, filter: this.#bypass.filter || this.#pinned });
  }

  /** pollFilter connects the model's thread in a pause, and stops it at once if it does not work. */
  #pollFilter(): void {
    if (!this.#microphone) return;
    const { track, sources } = this.#microphone;
    if (!this.#wanted.model || this.#filter?.accepts(track) === false) return this.#stopFilter();
    if (!this.#filter) return void this.#loadFilter(track);
    const awake = this.context.state === "running";
    // To end the browser's filter, the microphone is captured again, which needs a longer pause.
    if (!this.hasModel && this.running && this.#sinceSpeech >= (track.getSettings().noiseSuppression ? restFrames : pauseFrames)) this.hasModel = true;
    if (this.hasModel && !(awake && this.#filter.run(track, sources[0]!))) this.#retryLater();
  }

  async #loadFilter(track: MediaStreamTrack): Promise<void> {
    if (this.#loading || performance.now() < this.#retry.at) return;
    this.#loading = true;
    try {
      this.#filter = await NoiseFilter.load(this.context, track);
      // A hidden page's timer is too slow to react to noise.
      this.#filter.thread.port.addEventListener("message", () => this.hasModel && performance.now() - this.#polled > 2 * pollMs && this.#poll());
      if (this.#wanted.model) this.#filter.thread.output.connect(this.#nodes.voice);
      else this.#stopFilter();
    } catch {
      this.#retryLater();
      this.#changed();
    }
    this.#loading = false;
  }

  #stopFilter(): void {
    if (this.hasModel) this.#bypass.dropFilter();
    this.#filter?.close();
    this.#filter = undefined;
    this.hasModel = false;
  }

  #retryLater(): void {
    this.#stopFilter();
    this.#retry = { at: performance.now() + this.#retry.afterMs, afterMs: 2 * this.#retry.afterMs };
  }
}

const trackOf = (destination: MediaStreamAudioDestinationNode): MediaStreamTrack => destination.stream.getAudioTracks()[0]!;
