import { modelRate } from "../core/noise-blend.ts";
import { Pace } from "../core/pace.ts";
import type { Controls, Report } from "./denoiser.ts";
import type { Command } from "./noise-thread.ts";

// build.mjs defines these paths. The files come from where the client itself does, and never from an edge.
declare const NOISE_THREAD: string;
declare const NOISE_MODEL: string;
declare const MediaStreamTrackProcessor: new (init: { track: MediaStreamTrack; maxBufferSize: number }) => { readable: ReadableStream<AudioData> };
declare const MediaStreamTrackGenerator: new (init: { kind: "audio" }) => MediaStreamTrack & { writable: WritableStream<AudioData> };

/** How long a thread may take to start the model. */
const startMs = 15_000;

interface Thread {
  port: Pick<MessagePort, "postMessage"> & EventTarget;
  /** rate is the sample rate at which the thread runs. */
  rate: number;
  output: AudioNode;
  /** track is the output too, if it does not pass through Web Audio. */
  track?: MediaStreamTrack;
  read(microphone: MediaStreamTrack, source: AudioNode): void;
  close(): void;
}

/** urlOf locates one of the filter's files. Our page takes them from its node, also if a CDN has served this script. */
const urlOf = (path: string): URL => new URL(path, path.startsWith("/") ? location.href : import.meta.url);

/** prefetchModel loads the filter's files into the browser's cache. */
export const prefetchModel = (): Promise<unknown> => Promise.all([NOISE_MODEL, NOISE_THREAD].map(async (path) => (await fetch(urlOf(path).href)).blob()));

/**
 * NoiseFilter runs the model on another thread. Chromium buffers a microphone for 45 ms or more on its way into Web Audio, and
 * drops samples there, so a worker reads the track directly where that is possible. Other browsers use a worklet.
 */
export class NoiseFilter {
  readonly thread: Thread;
  /** report is the thread's latest report. */
  report: Report = { samples: 0, noisy: false, delayed: false };

  #pace = new Pace();
  #controls = ""; // as last sent
  #microphone: MediaStreamTrack | undefined;

  /** load rejects if the model cannot be fetched or started, or if the page's Content Security Policy forbids it. */
  static async load(context: AudioContext, microphone: MediaStreamTrack): Promise<NoiseFilter> {
    const direct = "MediaStreamTrackGenerator" in globalThis && suitsWorker(microphone);
    await WebAssembly.compile(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0)); // an empty module tests the policy without a download
    const model = await (await fetch(urlOf(NOISE_MODEL).href)).arrayBuffer();
    if (!WebAssembly.validate(model)) throw new Error("the response is not the model");
    const url = urlOf(NOISE_THREAD);
    const start = async (open: typeof openWorker) => new NoiseFilter(await open(context, url)).#start(model);
    if (!direct) return start(openWorklet);
    // A worklet replaces only a worker that failed. If the machine is too busy for a worker, starting a worklet would stall the whole graph.
    return start(openWorker).catch((error: Error) => (error.name === "TimeoutError" ? Promise.reject(error) : start(openWorklet)));
  }

  private constructor(thread: Thread) {
    this.thread = thread;
  }

  /** accepts reports whether the filter can read a microphone. */
  accepts(microphone: MediaStreamTrack): boolean {
    return !this.thread.track || suitsWorker(microphone);
  }

  /** run must be called at each poll. It connects the microphone, and reports whether the thread keeps up. */
  run(microphone: MediaStreamTrack, source: AudioNode): boolean {
    if (microphone !== this.#microphone) {
      this.thread.read((this.#microphone = microphone), source);
      this.#pace = new Pace();
    }
    this.#pace.observe(performance.now(), (1000 * this.report.samples) / this.thread.rate);
    return this.#pace.keepsUp;
  }

  control(controls: Controls): void {
    const text = JSON.stringify(controls);
    if (text !== this.#controls) this.thread.port.postMessage({ controls } satisfies Command);
    this.#controls = text;
  }

  close(): void {
    this.thread.output.disconnect();
    this.thread.close();
  }

  #start(model: ArrayBuffer): Promise<NoiseFilter> {
    const { port } = this.thread;
    return new Promise((resolve, reject) => {
      const fail = (name: "TimeoutError" | "OperationError") => {
        clearTimeout(timer);
        this.close();
        reject(new DOMException("the model did not start", name));
      };
      const timer = setTimeout(() => fail("TimeoutError"), startMs);
      port.addEventListener("error", () => fail("OperationError"));
      port.addEventListener("message", (event) => {
        this.report = (event as MessageEvent<Report>).data;
        clearTimeout(timer);
        resolve(this);
      });
      port.postMessage({ model } satisfies Command);
    });
  }
}

function suitsWorker(microphone: MediaStreamTrack): boolean {
  const { sampleRate, channelCount } = microphone.getSettings();
  return sampleRate === modelRate && channelCount === 1;
}

let workerURL: string | undefined;

async function openWorker(context: AudioContext, url: URL): Promise<Thread> {
  type Policy = { createScriptURL(input: string): string };
  const { trustedTypes } = globalThis as { trustedTypes?: { createPolicy(name: string, rules: Policy): Policy } };
  // A worker's script must have the page's origin.
  const createScriptURL = () => (url.origin === origin ? url.href : URL.createObjectURL(new Blob([`import "${url.href}"`], { type: "text/javascript" })));
  workerURL ??= trustedTypes?.createPolicy("noise-filter", { createScriptURL }).createScriptURL("") ?? createScriptURL();
  const port = new Worker(workerURL, { type: "module" });
  const track = new MediaStreamTrackGenerator({ kind: "audio" });
  const { writable } = track;
  track.contentHint = "speech";
  port.postMessage({ writable } satisfies Command, [writable]);
  return {
    port,
    rate: modelRate,
    track,
    output: context.createMediaStreamSource(new MediaStream([track])),
    read(microphone) {
      const { readable } = new MediaStreamTrackProcessor({ track: microphone, maxBufferSize: 50 });
      port.postMessage({ readable } satisfies Command, [readable]);
    },
    close() {
      port.terminate();
      track.stop();
    },
  };
}

async function openWorklet(context: AudioContext, url: URL): Promise<Thread> {
  if (![44_100, modelRate].includes(context.sampleRate)) throw new Error("the model needs 44.1 or 48 kHz");
  await context.audioWorklet.addModule(url);
  const output = new AudioWorkletNode(context, "noise-filter", { channelCount: 1, channelCountMode: "explicit", outputChannelCount: [1] });
  const { port } = output;
  port.start();
  return {
    port,
    rate: context.sampleRate,
    output,
    read: (_, source) => source.connect(output),
    close: () => port.postMessage({ close: true } satisfies Command),
  };
}
