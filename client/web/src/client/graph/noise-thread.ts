// The noise filter's thread, which is a worker or a worklet. Nodes serve it as /client/v1-noise.js.
import { modelRate } from "../core/noise-blend.ts";
import type { Controls } from "./denoiser.ts";
import { Denoiser } from "./denoiser.ts";
import { worklet } from "./model-scope.ts";

/** Command is a message to the thread. Only a worker gets the streams. The thread answers with the Denoiser's reports. */
export interface Command {
  model?: ArrayBuffer;
  controls?: Controls;
  close?: boolean;
  readable?: ReadableStream<AudioData>;
  writable?: WritableStream<AudioData>;
}

function serveWorklet(Base: NonNullable<typeof worklet.Base>): void {
  class Processor extends Base {
    #denoiser: Denoiser | undefined;
    #closed = false;

    constructor() {
      super();
      this.port.onmessage = ({ data: { model, controls, close } }: MessageEvent<Command>) => {
        if (model) this.#denoiser = new Denoiser(model, (report) => this.port.postMessage(report));
        if (controls && this.#denoiser) this.#denoiser.controls = controls;
        if (close) this.#closed = true;
      };
    }

    process(inputs: Float32Array[][], outputs: Float32Array[][]): boolean {
      if (this.#closed) return false; // Firefox keeps calling while an input is connected
      const output = outputs[0]?.[0];
      output?.fill(0).set(inputs[0]?.[0] ?? []);
      if (output && this.#denoiser?.started()) this.#denoiser.process(output);
      return true;
    }
  }
  worklet.register?.("noise-filter", Processor);
}

function serveWorker(): void {
  let denoiser: Denoiser;
  let writer: WritableStreamDefaultWriter<AudioData>;
  const write = (frame: AudioData) => {
    const { numberOfFrames, sampleRate, timestamp } = frame;
    const data = new Float32Array(numberOfFrames);
    frame.copyTo(data, { planeIndex: 0, format: "f32-planar" });
    frame.close();
    if (sampleRate !== modelRate) return undefined; // the page then sees no progress
    denoiser.process(data);
    return writer.write(new AudioData({ format: "f32-planar", numberOfChannels: 1, numberOfFrames, sampleRate, timestamp, data }));
  };
  const start = (): unknown => denoiser.started() || setTimeout(start, 5);
  onmessage = ({ data: { model, controls, readable, writable } }: MessageEvent<Command>) => {
    if (writable) writer = writable.getWriter();
    if (controls) denoiser.controls = controls;
    readable?.pipeTo(new WritableStream({ write })).catch(() => undefined); // as above
    if (!model) return;
    denoiser = new Denoiser(model, (report) => postMessage(report));
    start();
  };
}

if (worklet.Base) serveWorklet(worklet.Base);
else serveWorker();
