import { PlayedLevel } from "../core/played-level.ts";
import type { Graph } from "./graph.ts";
import { Tap } from "./tap.ts";

/** Played audio is lowered by this many dB while the user talks. */
const duckBy = 14;
/** A limiter catches peaks until the gain has followed. Web Audio adds this gain to it, in dB. */
const makeup = 3.4;

/** PlayedBranch is the part of the graph that levels and ducks played audio. */
export class PlayedBranch {
  readonly #graph: Graph;
  readonly #source: AudioNode;
  readonly #gain: GainNode;
  readonly #limiter: DynamicsCompressorNode;
  readonly #tap: Tap;
  readonly #level: PlayedLevel;
  readonly #unmix: () => void;
  #speaker: string | undefined;

  /** If monitor is set, the user hears what is sent. The browser's echo canceller then removes that from the microphone. */
  constructor(graph: Graph, source: AudioNode, monitor: boolean) {
    const { context } = graph;
    this.#graph = graph;
    this.#source = source;
    this.#level = new PlayedLevel(context.sampleRate);
    const stereo = downmix(context, source);
    this.#tap = new Tap(context, stereo);
    this.#gain = new GainNode(context, { gain: 10 ** ((this.#level.gain - makeup) / 20) });
    this.#limiter = new DynamicsCompressorNode(context, { threshold: -6, knee: 0, ratio: 20, attack: 0.002 });
    stereo.connect(this.#gain).connect(this.#limiter);
    if (monitor) this.#limiter.connect(context.destination);
    this.#unmix = graph.mix(this.#limiter);
  }

  /** update must be called several times a second. volume is from 0 to 1, and speaker is the ID of the user's output device. */
  update(volume: number, speaker: string): void {
    const { speaking } = this.#graph;
    const context: AudioContext & { setSinkId?: (id: string) => Promise<void> } = this.#graph.context;
    for (const frame of this.#tap.frames()) this.#level.add(frame);
    const wanted = volume ** 2 * 10 ** ((this.#level.gain - makeup - (speaking ? duckBy : 0)) / 20);
    this.#gain.gain.setTargetAtTime(wanted, context.currentTime, wanted < this.#gain.gain.value ? 0.04 : 0.3);
    if (speaker !== this.#speaker) context.setSinkId?.((this.#speaker = speaker)).catch(() => undefined); // the device may be gone
  }

  close(): void {
    this.#unmix();
    this.#source.disconnect();
    this.#limiter.disconnect();
  }
}

/**
 * downmix returns a stereo mix of any layout. Web Audio mixes only mono, quad and 5.1, and otherwise keeps the first channels. The
 * other layouts begin with left, right and centre too, so they are read as 5.1. The last two channels of 7.1 are added separately.
 */
function downmix(context: AudioContext, source: AudioNode): AudioNode {
  const layout = (channelCount: number, gain = 1) => new GainNode(context, { channelCount, channelCountMode: "explicit", gain });
  const stereo = source.connect(layout(6)).connect(layout(2));
  const channels = source.connect(context.createChannelSplitter(8));
  const sides = context.createChannelMerger(2);
  for (const side of [0, 1]) channels.connect(sides, 6 + side, side);
  sides.connect(layout(2, Math.SQRT1_2)).connect(stereo);
  return stereo;
}
