// Adds a speaker's words from an outage to the recording. It loads on demand, and the public client serves it as /client/v1-backfill.js.
import { assignment } from "../core/interpretation.ts";
import type { Problem } from "../core/problem.ts";
import type { Schema } from "../core/schema.ts";
import { keepsSentAudio } from "../media/platform.ts";
import type { SentPacket } from "../media/sent-audio.ts";
import { keptMs, SentAudio } from "../media/sent-audio.ts";
import type { SessionContext } from "./session-state.ts";
import { voiceOf } from "./session-state.ts";
import { sleep } from "./sleep.ts";

const checkMs = 250;
/** The wait before each attempt. It lets packets that were only delayed arrive first. */
const retryMs = 2_000;
/** How many packets one request may have. */
const batchMax = 200;
/** The clock is read this often, and the fastest response counts. */
const clockSamples = 3;
const packetsPerSecond = 50;

type Answer = Schema<"BackfillBody">;

/**
 * backfill keeps the audio that a consenting speaker sends, and uploads what did not arrive. If ask is set, it first waits for the
 * user's decision. It runs until track returns undefined and nothing is left to upload.
 */
export async function backfill(session: SessionContext, track: () => MediaStreamTrack | undefined, ask = false): Promise<void> {
  const uploader = new Uploader(session, ask);
  const unsubscribe = session.shown.subscribe(() => uploader.noteOutage()); // a stall can begin and end between two checks
  try {
    do {
      await sleep(checkMs);
      uploader.check(track());
    } while (track() || uploader.pending);
  } finally {
    unsubscribe();
  }
}

/** Uploader holds the audio of outages. A packet is first kept, then offered if the node lacks it, and then approved or discarded. */
class Uploader {
  readonly #session: SessionContext;
  readonly #ask: boolean;
  readonly #audio = new SentAudio();
  #offered: SentPacket[] = [];
  #approved: SentPacket[] = [];
  // These two use the node's clock. Each reading of that clock differs, which would move neighbouring packets into a discarded period.
  #offeredUntil = 0; // the end of the last period that was offered
  #discardedUntil = 0;
  #outage = -Infinity; // when audio last failed to arrive, unless it has been offered since
  #offset = 0; // of the node's clock; it includes the way to the node, as the times of live packets do
  #origin = Date.now() - performance.now();
  #due = 0; // the time of the next attempt
  #busy = false;

  constructor(session: SessionContext, ask: boolean) {
    this.#session = session;
    this.#ask = ask;
  }

  get pending(): boolean {
    return performance.now() - this.#outage < keptMs || this.#offered.length + this.#approved.length > 0;
  }

  /** noteOutage records the time if audio is being kept because it does not arrive. */
  noteOutage(): void {
    const { playing, stalled } = this.#session.shown.value;
    if (this.#audio.active && (voiceOf(this.#session) === "kept" || (playing && stalled))) this.#outage = performance.now();
  }

  check(track: MediaStreamTrack | undefined): void {
    const { shown, me = "" } = this.#session;
    const { view, gone, stalled, selfMuted, playing, voice, feed } = shown.value;
    const now = performance.now();
    const consents = view?.recording?.on && view.recording.agreed.includes(me);
    const allowed = keepsSentAudio() && consents && view.state === "live" && !gone && !assignment(view, me);
    const slept = Date.now() - now - this.#origin > 1_000; // performance.now has stopped, so the packets' times are wrong
    this.#origin = Date.now() - now;
    if (!allowed || slept || (this.#ask && feed.at === "off")) this.#clear();
    this.#audio.follow(allowed ? track : undefined);
    shown.set({ keeping: this.#audio.active });
    this.noteOutage();
    const recent = ({ at }: SentPacket) => now - at < keptMs;
    this.#approved = this.#approved.filter(recent);
    this.#offer(this.#offered.filter(recent));
    // The node knows what is missing only when the audio or the user's mute has reached it.
    if (stalled || (track && (voice.at !== "up" || (selfMuted && !playing && view?.participants[me]?.muted === false)))) this.#due = now + retryMs;
    if (now >= this.#due && !this.#busy) void this.#attempt();
  }

  #clear(): void {
    this.#audio.clear();
    this.#offered = [];
    this.#approved = [];
    this.#outage = -Infinity;
  }

  #offer(packets: SentPacket[]): void {
    this.#offered = packets;
    this.#session.shown.set({ unsent: Math.ceil(packets.length / packetsPerSecond), resolveUnsent: this.#resolve });
  }

  readonly #resolve = (add: boolean): void => {
    if (add) this.#approved.push(...this.#offered);
    else this.#discardedUntil = this.#offeredUntil;
    this.#offer([]);
  };

  async #attempt(): Promise<void> {
    this.#busy = true;
    try {
      if (performance.now() - this.#outage < keptMs) await this.#findMissing();
      while (this.#approved.length > 0) {
        const batch = this.#approved.slice(0, batchMax);
        await this.#send(batch);
        this.#approved = this.#approved.filter((packet) => !batch.includes(packet));
      }
    } catch (error) {
      if ((error as Partial<Problem>).final) this.#clear(); // this module is bundled separately, so it cannot use instanceof
      this.#due = performance.now() + retryMs;
    }
    this.#busy = false;
  }

  /** findMissing asks the node which periods it lacks, and offers their packets. */
  async #findMissing(): Promise<void> {
    const outage = this.#outage;
    let offset = Infinity;
    let missing: Answer["missing"] = [];
    for (let i = 0; i < clockSamples; i++) {
      const sent = performance.now();
      const answer = await this.#send([]);
      offset = Math.min(offset, answer.now - sent);
      missing = answer.missing;
    }
    this.#offset = offset;
    if (outage === this.#outage) this.#outage = -Infinity;
    this.#audio.take((at) => at + offset < this.#discardedUntil);
    this.#offeredUntil = missing.at(-1)?.until ?? this.#offeredUntil;
    this.#offered.push(...this.#audio.take((at) => missing.some(({ from, until }) => at + offset >= from && at + offset < until)));
    if (this.#ask) this.#offer(this.#offered);
    else this.#resolve(true);
  }

  #send(packets: SentPacket[]): Promise<Answer> {
    const encode = ({ at, level, data }: SentPacket) => ({ at: Math.round(at + this.#offset), level, data: btoa(String.fromCharCode(...data)) });
    return this.#session.api.send<Answer>("POST", "/recording/backfill", { packets: packets.map(encode) });
  }
}
