/** Filter processes the next sample. */
export type Filter = (sample: number) => number;

/** biquad returns a second-order filter. Its poles are given by the prewarped frequency k and the quality factor q. */
function biquad(k: number, q: number, b0: number, b1: number, b2: number): Filter {
  const a0 = 1 + k / q + k * k;
  const a1 = 2 * (k * k - 1);
  const a2 = 1 - k / q + k * k;
  const state = new Float64Array(2); // a captured variable would cause an allocation for each sample
  return (sample) => {
    const x = sample + 1e-20; // keeps the state out of the denormal range, where arithmetic is slow
    const y = (b0 * x + state[0]!) / a0;
    state[0] = b1 * x - a1 * y + state[1]!;
    state[1] = b2 * x - a2 * y;
    return y;
  };
}

/** shelf returns the first stage of K-weighting. */
export function shelf(rate: number): Filter {
  const [high, band, q] = [1.58486, 1.25872, 0.70718];
  const k = Math.tan((Math.PI * 1681.97) / rate);
  return biquad(k, q, high + (band * k) / q + k * k, 2 * (k * k - high), high - (band * k) / q + k * k);
}

export function highPass(hertz: number, q: number, rate: number): Filter {
  return biquad(Math.tan((Math.PI * hertz) / rate), q, 1, -2, 1);
}

export function lowPass(hertz: number, q: number, rate: number): Filter {
  const k = Math.tan((Math.PI * hertz) / rate);
  return biquad(k, q, k * k, 2 * k * k, k * k);
}
