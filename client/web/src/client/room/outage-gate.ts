// Chromium keeps connecting after a request is aborted. If the network drops all packets, retries therefore fill its six connections to a
// node with attempts that TCP repeats only every 30 s or more. A WebSocket does not use that pool, and closing it ends its attempt.
import { sleep } from "./sleep.ts";

/** TCP repeats a SYN several times within this time. Shorter probes would not help, because browsers delay WebSockets after many failures. */
const probeMs = 5_000;
/** One in this many probes is accompanied by a request, in case the network drops only WebSockets. */
const requestEvery = 12;

/** OutageGate holds the requests of one outage until the network no longer drops the packets to their node. */
export class OutageGate {
  readonly #nodes = new Map<string, AbortController>(); // by origin; aborted when requests may pass

  /** wait resolves when a request may be sent, or when its signal aborts. */
  async wait(url: string, signal?: AbortSignal | null): Promise<void> {
    const { origin } = new URL(url);
    let node = this.#nodes.get(origin);
    if (!node) {
      this.#nodes.set(origin, (node = new AbortController()));
      void probe(origin, node);
    }
    const signals = signal ? [node.signal, signal] : [node.signal];
    while (!signals.some(({ aborted }) => aborted)) await sleep(probeMs, ...signals);
  }

  /** open releases all requests and ends the probes. */
  open(): void {
    for (const node of this.#nodes.values()) node.abort();
  }
}

/** probe aborts node as soon as an attempt ends by itself. The node refuses the upgrade, and any other quick failure is as harmless. */
async function probe(origin: string, node: AbortController): Promise<void> {
  const url = `${origin}/v1/ping`;
  const open = () => node.abort();
  addEventListener("online", open, { signal: node.signal });
  try {
    for (let n = 1; !node.signal.aborted; n++) {
      if (n % requestEvery === 0) fetch(url, { signal: node.signal }).then(open, open);
      const socket = new WebSocket(url.replace("http", "ws"));
      socket.addEventListener("error", open);
      await sleep(probeMs, node.signal);
      socket.removeEventListener("error", open);
      socket.close();
    }
  } catch {
    open(); // the page may not open WebSockets
  }
}
