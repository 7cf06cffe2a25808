/** Failures in a row, on any line, after which the next node is tried. One may be a hiccup. */
const failuresMax = 2;

/** Why a client changed nodes. Nodes count these in rotunda_moves_total. */
export type MoveReason = "nearer" | "sent" | "failed";

/**
 * Route holds the node that a client uses. It starts at the node that the link names, learns the others while that one works, and fails
 * over when it keeps failing. A pinned route never leaves its first node.
 */
export class Route {
  /** The node that the link names. */
  readonly own: string;
  readonly pinned: boolean;
  /** Why the route last moved. */
  reason: MoveReason = "failed";
  #bases: string[];
  #current = 0;
  #failures = 0;
  #unanswered = new Set<string>(); // the nodes of the latest redirect that have not responded yet

  constructor(own: string, pinned = false) {
    this.own = own;
    this.pinned = pinned;
    this.#bases = [own];
  }

  /** base is the origin of the node to use now, without a slash at its end. */
  get base(): string {
    return this.#bases[this.#current] ?? "";
  }

  /** others are the nodes that could be used instead, in the order they would be tried. */
  get others(): string[] {
    return [...this.#bases.slice(this.#current + 1), ...this.#bases.slice(0, this.#current)];
  }

  /** learn takes the nodes that a node named, best guess first. The current one stays current. */
  learn(bases: readonly string[]): void {
    if (this.pinned) return;
    const current = this.base;
    const clean = bases.map(origin).filter((base) => base !== "" && base !== current);
    this.#bases = [current, ...new Set(clean)];
    this.#current = 0;
  }

  /** succeeded forgets the failures of base. */
  succeeded(base: string): void {
    this.answered(base);
    if (base === this.base) this.#failures = 0;
  }

  /** answered records that base has responded to a request. */
  answered(base: string): void {
    this.#unanswered.delete(base);
  }

  /** unanswered reports whether the client was redirected to base and has had no response from it since. */
  unanswered(base: string): boolean {
    return this.#unanswered.has(base);
  }

  /**
   * move goes to the first of the given nodes and reports whether it did. It stays if the current node is among them. The current node
   * becomes the last resort.
   */
  move(bases: readonly string[], reason: MoveReason = "sent"): boolean {
    const clean = [...new Set(bases.map(origin).filter((base) => base !== ""))];
    if (this.pinned || clean.length === 0 || clean.includes(this.base)) return false;
    this.reason = reason;
    this.#unanswered = new Set(reason === "sent" ? clean : []);
    this.#bases = [...clean, this.base];
    this.#current = 0;
    this.#failures = 0;
    return true;
  }

  /**
   * failed notes a failure of base and reports whether the route moved to another node. Late news of an earlier one is ignored.
   * sure: the node itself says that another one has to be asked.
   */
  failed(base: string, sure = false): boolean {
    if (base !== this.base) return false;
    this.#failures++;
    if ((this.#failures < failuresMax && !sure) || this.#bases.length < 2) return false;
    this.reason = "failed";
    this.#failures = 0;
    this.#current = (this.#current + 1) % this.#bases.length;
    return true;
  }
}

/** origin is the scheme and host of an http(s) URL, or "" for anything else. */
function origin(url: string): string {
  try {
    const parsed = new URL(url);
    return parsed.protocol === "http:" || parsed.protocol === "https:" ? parsed.origin : "";
  } catch {
    return "";
  }
}
