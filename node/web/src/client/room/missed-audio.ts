import type { View } from "../core/view.ts";
import { onStage } from "../core/view.ts";
import type { Player } from "../media/player.ts";
import { playsFiles } from "../media/player.ts";
import type { CatchUp } from "./catch-up.ts";
import type { Resume } from "./resume.ts";
import type { SessionContext, SessionOptions } from "./session-state.ts";

type Context = SessionContext & { readonly channel: string; readonly pass: string };

/** MissedAudio connects a session to the players of earlier audio, which load on demand. Resume plays a gap automatically, and CatchUp on request. */
export class MissedAudio {
  readonly #session: Context;
  readonly #options: SessionOptions;
  readonly #player: Player;
  readonly #silentMs: () => number;
  #catchUp: CatchUp | undefined;
  #resume: Resume | undefined;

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

  /** start loads Resume, because that is impossible during a gap. If it fails, the next call tries again. */
  async start(): Promise<void> {
    const session = this.#session;
    const loaded = session.shown.value.settings.catchUp && (await import("./resume.ts").catch(() => undefined));
    if (!loaded || !session.shown.value.joined) return;
    const { api, room } = this.#options;
    this.#resume ??= new loaded.Resume(session, {
      player: this.#player,
      silentMs: this.#silentMs,
      busy: () => this.#catchUp?.state.value.playing === true,
      open: (base, query, signal) => api.catchUp(base, room, { ...query, lang: session.channel, pass: session.pass }, signal),
      failed: (ms, base) => this.offer(ms, base),
    });
    this.#resume.start();
  }

  stop(): void {
    this.#resume?.stop();
    this.#catchUp?.stop();
  }

  goLive(): void {
    this.#resume?.goLive();
    this.#catchUp?.stop();
  }

  catchUp(Class: typeof CatchUp): CatchUp {
    return (this.#catchUp ??= new Class({ rewind: (base, from) => this.#session.api.rewind(base, from, this.#session.channel) }, this.#player));
  }

  /** offer offers a listener the audio of a gap that does not play automatically. */
  offer(ms: number, base: string): void {
    if (!onStage(this.#session.role) && playsFiles() && !this.#resume?.active) this.#catchUp?.missed(ms, base);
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
    this.#catchUp?.reload();
    this.#resume?.reload();
  }
}
