/** Signal is a step of a test vector. */
export interface Signal {
  noise?: number;
  tone?: number;
  hertz?: number;
  on?: number;
}

let seed = 1;
const random = () => (seed = (seed * 48271) % 2147483647) / 2147483647;

/** frameOf generates the n-th 20 ms frame of a signal. */
export function frameOf({ noise = -Infinity, tone = -Infinity, hertz = 0, on = 0 }: Signal, n: number, rate: number): Float32Array {
  const size = rate / 50;
  const noisePeak = 10 ** (noise / 20) * Math.sqrt(3);
  const tonePeak = n % 15 < on ? 10 ** (tone / 20) * Math.SQRT2 : 0;
  return new Float32Array(size).map((_, i) => noisePeak * (2 * random() - 1) + tonePeak * Math.sin((2 * Math.PI * hertz * (n * size + i)) / rate));
}
