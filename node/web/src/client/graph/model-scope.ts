// The library offers its model only as a worklet processor. This module must run before it, and receives that class so that it can also run in a worker.
import { modelRate } from "../core/noise-blend.ts";

export interface Processor {
  process(inputs: Float32Array[][], outputs: Float32Array[][]): boolean;
}

const scope = globalThis as {
  AudioWorkletProcessor?: new () => { port: MessagePort };
  registerProcessor?: (name: string, processor: new () => Processor) => void;
};

/** worklet has the browser's own definitions, which a worker lacks. */
export const worklet = { Base: scope.AudioWorkletProcessor, register: scope.registerProcessor?.bind(scope) };
export let Model: new (options: { processorOptions: { wasmBinary: ArrayBuffer; maxChannels: number } }) => Processor;

Object.defineProperty(scope, "sampleRate", { value: modelRate });
Object.assign(scope, {
  registerProcessor: (_: string, processor: typeof Model) => (Model = processor),
  AudioWorkletProcessor: class {
    port = { addEventListener: () => undefined };
  },
});
