/**
 * The ftyp brands of HEIF files that contain HEVC (ISO/IEC 23008-12). Phones produce such files, and most browsers
 * cannot decode them.
 */
const brands = /^ftyp(hei[cmsx]|hev[cmsx]|mif1|msf1)/;

/** isHeic reports whether a file that starts with these bytes is a HEIC image. */
export function isHeic(beginning: Uint8Array): boolean {
  return brands.test(String.fromCharCode(...beginning.subarray(4, 12)));
}
