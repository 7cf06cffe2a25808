import type { View } from "../core/view.ts";

/** A listener connects at most this long before the planned start, unless the sound check has begun. */
const leadMs = 300_000;
/** Connections are spread over at least spreadMs, plus perListenerMs for each listener who waits. */
const spreadMs = 2_000;
const perListenerMs = 5; // a join takes a core 4.4 ms
/** The wait after a failed connection is between one and two times retryMs. */
const retryMs = 20_000;
/** setTimeout fires at once for longer delays. */
const timerMaxMs = 2 ** 31 - 1;

/** connectDelay returns how long a listener waits before connecting to a scheduled room. random is between 0 and 1. */
export function connectDelay(view: Pick<View, "startsAt" | "backstage">, waiting: number, now: number, random: number): number {
  const left = view.backstage || !view.startsAt ? 0 : Math.max(0, Date.parse(view.startsAt) - now);
  const spread = Math.max(spreadMs + waiting * perListenerMs, Math.min(left, leadMs) / 2);
  return Math.min(timerMaxMs, Math.max(0, left - leadMs) + random * spread);
}

/** HeadStart connects a listener before the room starts or before they join, so that the audience does not connect all at once. */
export class HeadStart {
  readonly #connect: () => void;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #plan: string | undefined; // what the delay was computed from; undefined while the listener does not wait

  constructor(connect: () => void) {
    this.#connect = connect;
  }

  get active(): boolean {
    return this.#plan !== undefined;
  }

  /** plan schedules the connection. It keeps the schedule unless the start has moved or the sound check has begun or ended. */
  plan(view: View, waiting: number): void {
    const plan = `${view.startsAt} ${!!view.backstage}`;
    if (plan !== this.#plan) this.#schedule(connectDelay(view, waiting, Date.now(), Math.random()));
    this.#plan = plan;
  }

  /** prepare schedules the connection of a user who may join soon. */
  prepare(ms: number): void {
    this.#plan = "prepared";
    if (ms > 0) this.#schedule(ms);
    else this.#connect();
  }

  /** retry schedules another connection after a failure. */
  retry(): void {
    this.#schedule(retryMs * (1 + Math.random()));
  }

  cancel(): void {
    clearTimeout(this.#timer);
    this.#plan = undefined;
  }

  #schedule(ms: number): void {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(this.#connect, ms);
  }
}
