import type { Kept, RoomApi } from "../core/room-api.ts";
import { Store } from "../core/store.ts";
import type { Player } from "../media/player.ts";

/** How long what was missed is offered: later nobody knows what it was about. */
const offeredMs = 20_000;
/** How much nodes keep. Of a longer hole only an end without its beginning is left, which is not offered. */
const keptMs = 60_000;
/** How much faster than it was said it is played. Speech is followed easily so, and the room is caught up with. */
const pace = 1.5;
/** The same for a whole room, which is longer to listen to. */
const wholePace = 1.25;
/** What is further back than this comes from the recording, the rest from what nodes keep anyway. */
const ringMs = keptMs - 10_000;
/** Who is less behind than this is there. */
const behindMs = 1_500;
/** What each part must shrink to of the one before. Where a slow network or phone adds as much as the pace saves, it would never end. */
const shrinks = 0.9;

/**
 * CatchUp plays what a listener has missed while nothing came, a tunnel long: all that was said since, then what was said during that,
 * and so on until there is next to nothing left, or it gets no less. The room is silent here for as long. A newcomer hears a recorded room from its beginning in the same way.
 */
export class CatchUp {
  readonly state = new Store({ seconds: 0, playing: false }); // 0: nothing was missed
  readonly #room: Pick<RoomApi, "rewind">;
  readonly #player: Pick<Player, "aside" | "base">;
  #since = 0; // when nothing came any more
  #base = ""; // the node that was heard until then, and kept what followed
  #offer: ReturnType<typeof setTimeout> | undefined;
  #playing: AbortController | undefined;
  #element: HTMLAudioElement | undefined; // plays the current part
  #part: Kept | undefined;
  #start: number | undefined; // when the first audio that was played had been spoken
  #at: number | undefined; // when the audio that is playing had been spoken
  #wasPaused = false; // during the current part
  #interrupt: ((left: number) => void) | undefined; // ends the current part; left is its unplayed length in ms

  constructor(room: Pick<RoomApi, "rewind">, player: Pick<Player, "aside" | "base">) {
    this.#room = room;
    this.#player = player;
  }

  /** paused reports whether playback is paused, by the listener or by the system. */
  get paused(): boolean {
    return this.#element?.paused === true && !this.#element.ended;
  }

  /** position says how much of the room has been played and how far playback is behind live, in ms. It is null until the first part has loaded. */
  get position(): { played: number; behind: number } | null {
    if (!this.#part || !this.#element) return null;
    const left = (this.#element.duration - this.#element.currentTime) * 1000;
    if (Number.isFinite(left)) this.#at = this.#part.said - left; // otherwise the part is still loading
    if (this.#at === undefined) return null;
    this.#start ??= this.#at;
    return { played: Math.max(0, this.#at - this.#start), behind: Math.max(0, performance.now() - this.#at) };
  }

  /** setPaused pauses or resumes playback. It does nothing while a part is loading. */
  setPaused(paused: boolean): void {
    const element = this.#element;
    if (!element || element.ended || (paused && element.currentTime === 0)) return;
    if (paused) element.pause();
    else element.play().catch(() => undefined); // playback was stopped meanwhile
  }

  /**
   * reload fetches the recording again from the current position. Call it when the language has changed. Missed audio
   * changes only with its next part, because the node may not have kept the other channel.
   */
  reload(): void {
    const left = this.#element ? (this.#element.duration - this.#element.currentTime) * 1000 : 0;
    if (left > 0) this.#interrupt?.(left);
  }

  /** missed offers what was said in the last so many ms, in which nothing came from the node at base. */
  missed(ms: number, base: string): void {
    const { seconds, playing } = this.state.value;
    if (playing || ms > keptMs) return;
    if (seconds === 0) {
      this.#since = performance.now() - ms;
      this.#base = base;
    }
    this.state.set({ seconds: seconds + Math.round(ms / 1000) }); // a lift has several holes
    clearTimeout(this.#offer);
    this.#offer = setTimeout(() => this.stop(), offeredMs);
  }

  /** play must run inside a tap. It resolves when the room is heard again, live, and answers why. whole is all that was recorded, and not what was missed. */
  async play(whole = false): Promise<"caught up" | "nothing there" | "stopped"> {
    clearTimeout(this.#offer);
    const playing = new AbortController();
    const { signal } = playing;
    this.#playing = playing;
    this.#part = this.#start = this.#at = undefined;
    const { element, play: hear } = this.#player.aside(signal);
    this.#element = element;
    element.onpause = () => (this.#wasPaused ||= this.paused);
    this.state.set({ playing: true });
    const recorded = (since?: string) => this.#room.rewind(this.#player.base, { recorded: "true", ...(since && { since }) });
    try {
      const missed = { seconds: String(Math.ceil(Math.min(performance.now() - this.#since, keptMs) / 1000)) };
      let part: Kept | null = await (whole ? recorded() : this.#room.rewind(this.#base, missed).catch(() => this.#room.rewind(this.#player.base, missed))); // that node may be no more
      if (!part) return "nothing there";
      for (let before = Infinity; part; ) {
        let { until, said }: Kept = part;
        const further = (): boolean => whole && performance.now() - said > ringMs;
        let next: Promise<Kept | null> | undefined;
        const fetch = () => {
          if (!further()) return;
          next ??= recorded(until);
          next.catch(() => undefined); // whoever has gone back to live does not wait for it
        };
        const began = performance.now();
        this.#part = part;
        this.#wasPaused = false;
        const interrupted = new Promise<number>((resolve) => (this.#interrupt = whole ? resolve : undefined));
        const left: number | void = await Promise.race([hear(part.sound, whole ? wholePace : pace, fetch), interrupted]); // the next part is there when this one ends
        const took: number = left ? keptMs : performance.now() - began; // an interrupted part says nothing about the progress
        if (left) {
          until = new Date(Date.parse(until) - left).toISOString();
          said -= left;
          next = recorded(until);
          before = Infinity;
        }
        fetch();
        part = (await next) ?? null;
        if (part) continue;
        if (this.#wasPaused) before = Infinity; // a pause does not show that catching up is impossible
        part = took > behindMs && took < shrinks * before ? await this.#room.rewind(this.#player.base, { since: until }) : null;
        before = took;
      }
      return "caught up";
    } catch (error) {
      if (signal.aborted) return "stopped";
      throw error;
    } finally {
      if (!signal.aborted) this.stop();
    }
  }

  /** stop goes back to the room as it is now, and offers nothing more. */
  stop(): void {
    clearTimeout(this.#offer);
    this.#playing?.abort();
    this.state.set({ seconds: 0, playing: false });
  }
}
