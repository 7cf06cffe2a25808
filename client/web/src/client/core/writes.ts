/** The number of rooms that Writes remembers. */
const roomsMax = 64;

/** Writes remembers the sequence number of the client's latest write to each of the rooms that it changed most recently. */
export class Writes {
  readonly #latest = new Map<string, number>(); // by room, least recently written first

  /** record notes the ETag of a command's response. It ignores tags that are not sequence numbers. */
  record(room: string, etag: string | null): void {
    const seq = Number(/^(?:W\/)?"(\d{1,15})(?:-\w+)?"$/.exec(etag ?? "")?.[1]); // a compressing proxy makes the tag weak, or appends its coding
    if (room === "" || !seq) return;
    const latest = Math.max(seq, this.#latest.get(room) ?? 0);
    this.#latest.delete(room);
    this.#latest.set(room, latest);
    if (this.#latest.size > roomsMax) this.#latest.delete(this.#latest.keys().next().value!);
  }

  /** after returns the value of the header Rotunda-After for a room, or undefined if no write to it is known. */
  after(room: string): string | undefined {
    const seq = this.#latest.get(room);
    return seq === undefined ? undefined : `"${seq}"`;
  }
}
