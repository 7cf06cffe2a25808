// The library offers its model only as a worklet processor. This module must run before it, and receives that class so that it can also run in a worker.
import { blockSize, modelRate } from "../core/noise-blend.ts";

/** The model computes this many samples at once. */
export const frameSize = 6 * blockSize;

export interface Processor {
  process(inputs: Float32Array[][], outputs: Array<Array<{ set(block: Float32Array): void }>>): boolean;
}

/**
 * runFrame returns the model's output for a frame, which is empty until the model has started. The library hands out one block per call, as
 * a view of its latest frame. Reading the whole frame through that view avoids a second buffer and its delay.
 */
export function runFrame(model: Processor, frame: Float32Array): Float32Array {
  let result: ArrayBufferLike = new ArrayBuffer(0);
  const outputs = [[{ set: (block: Float32Array) => (result = block.buffer) }]];
  for (let at = 0; at < frameSize; at += blockSize) model.process([[frame.subarray(at, at + blockSize)]], outputs);
  return new Float32Array(result);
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
    port = { addEventListener: () => undefined, start: () => undefined };
  },
});
