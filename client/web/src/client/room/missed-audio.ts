import type { View } from "../core/view.ts";
import { onStage } from "../core/view.ts";
import type { Player } from "../media/player.ts";
import type { Outcome } from "./playback.ts";
import type { Resume, Source } from "./resume.ts";
import type { SessionContext, SessionOptions } from "./session-state.ts";

type Context = SessionContext & { readonly channel: string; readonly pass: string };

const retryMs = 5_000;

/** MissedAudio connects a session to Resume, which loads on demand and plays earlier audio. */
export class MissedAudio {
  readonly #session: Context;
  readonly #options: SessionOptions;
  readonly #player: Player;
  readonly #silentMs: () => number;
  #resume: Resume | undefined;
  #offers = false;

  /** silentMs returns for how long no packet has arrived. */
  constructor(session: Context, options: SessionOptions, player: Player, silentMs: () => number) {
    this.#session = session;
    this.#options = options;
    this.#player = player;
    this.#silentMs = silentMs;
  }

  /** ending reports whether the room has ended, and its last words are still playing. */
  get ending(): boolean {
    return this.#resume?.ending === true;
  }

  /** replay says whether earlier audio is playing or about to, and how much of it has failed to play in total. */
  get replay(): { active: boolean; abandonedMs: number } {
    return this.#resume?.replay ?? { active: false, abandonedMs: 0 };
  }

  /** start loads Resume once audio plays, because that is impossible during a gap. */
  async start(): Promise<void> {
    const session = this.#session;
    const { settings, sound } = session.shown.value;
    const loaded = (settings.catchUp || this.#offers) && sound.at !== "off" && (await import("./resume.ts").catch(() => undefined));
    if (loaded === undefined) this.#retry();
    if (!loaded || !session.shown.value.joined) return;
    const { api, room, route } = this.#options;
    this.#resume ??= new loaded.Resume(session, {
      api,
      player: this.#player,
      silentMs: this.#silentMs,
      others: () => route.others,
      clock: () => api.clock.now,
      open: (base, query, signal) => api.catchUp(base, room, { ...query, lang: session.channel, pass: session.pass }, signal),
      excerpt: (base, since) => session.api.excerpt(base, since, session.channel),
    });
    this.#resume.start();
  }

  /** retry calls start again when the network returns, or after retryMs. */
  #retry(): void {
    const start = () => {
      clearTimeout(timer);
      removeEventListener("online", start);
      void this.start();
    };
    const timer = setTimeout(start, retryMs);
    addEventListener("online", start);
  }

  /** offerGaps makes the session report the gaps that do not play automatically, even if the setting catchUp is off. */
  offerGaps(): void {
    this.#offers = true;
    if (this.#session.shown.value.sound.at === "up") void this.start();
  }

  stop(): void {
    this.#resume?.stop();
  }

  /** play plays the offered gap, or the recording from its start or the bookmark. Call it during a user gesture. */
  async play(source: Source): Promise<Outcome> {
    if (!this.#resume) await this.start();
    return this.#resume?.play(source) ?? "nothing there";
  }

  setPaused(paused: boolean): void {
    this.#resume?.setPaused(paused);
  }

  /** goLive skips the rest of the earlier audio. */
  goLive(): void {
    this.#resume?.goLive();
  }

  /** defer postpones the handling of the room's end until its last words have played, and reports whether that is necessary. */
  defer(handle: () => void): boolean {
    return this.#resume?.defer(handle) === true;
  }

  /** viewChanged makes a user on stage go live, and discards the audio of removed users. */
  viewChanged(before: View | null, view: View): void {
    if (onStage(this.#session.role)) this.goLive();
    else if (JSON.stringify(view.removed) !== JSON.stringify(before?.removed)) this.#resume?.reload();
  }

  languageChanged(): void {
    this.#resume?.reload();
  }
}
