/** Chromium offers system media controls only for a file that is longer than five seconds. */
const seconds = 10;
/** The lowest sample rate that all browsers play. */
const rate = 8_000;

let url: string | undefined;

/** silenceURL returns the URL of a silent WAV file with 8-bit samples. */
export function silenceURL(): string {
  const size = seconds * rate;
  const ascii = (tag: string) => new DataView(new TextEncoder().encode(tag).buffer).getUint32(0, true);
  const header = [
    ascii("RIFF"),
    36 + size,
    ascii("WAVE"),
    ascii("fmt "),
    16,
    0x1_0001 /* PCM, mono */,
    rate,
    rate,
    0x8_0001 /* 8 bits in 1 byte */,
    ascii("data"),
    size,
  ];
  return (url ??= URL.createObjectURL(new Blob([new Uint32Array(header), new Uint8Array(size).fill(128)], { type: "audio/wav" })));
}
