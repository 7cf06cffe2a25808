import { isHeic } from "../../client/core/picture.ts";
import { Said } from "../../client/core/problem.ts";
import { text } from "../../text/text.ts";

/** Side of the square that is uploaded, in pixels: as large as the node keeps it. */
const pictureSide = 256;
/** The side of the largest square canvas on iOS. */
const canvasSideMax = 4096;

/** squareOf is the middle of a picture as the node wants it: a photograph of a telephone would be too large to send. */
export async function squareOf(file: File): Promise<Blob> {
  const bitmap = await createImageBitmap(file).catch(async () => {
    const beginning = new Uint8Array(await file.slice(0, 12).arrayBuffer());
    throw new Said(isHeic(beginning) ? text.profile.heic : text.profile.notAPicture);
  });
  const side = Math.min(bitmap.width, bitmap.height);
  // A browser may sample only 2 × 2 pixels for each one that it draws, which turns fine stripes into bands. Each step therefore only halves the size.
  let size = pictureSide;
  while (2 * size < side && size < canvasSideMax) size *= 2;
  let canvas = scaled(bitmap, side, size);
  bitmap.close();
  for (; size > pictureSide; size /= 2) canvas = scaled(canvas, size, size / 2);
  return new Promise((resolve, reject) => canvas.toBlob((blob) => (blob ? resolve(blob) : reject(new Said(text.profile.notAPicture))), "image/jpeg", 0.9));
}

/** scaled draws the square in the middle of an image at another size. */
function scaled(image: ImageBitmap | HTMLCanvasElement, side: number, size: number): HTMLCanvasElement {
  const canvas = document.createElement("canvas");
  canvas.width = canvas.height = size;
  const context = canvas.getContext("2d");
  if (!context) return canvas;
  context.fillStyle = "white"; // behind a logo with a transparent ground
  context.fillRect(0, 0, size, size);
  context.drawImage(image, (image.width - side) / 2, (image.height - side) / 2, side, side, 0, 0, size, size);
  return canvas;
}
