import type { Diagnosis } from "../core/hearing.ts";
import type { Presence } from "../core/presence.ts";
import { Said } from "../core/problem.ts";
import type { Store } from "../core/store.ts";
import type { Player } from "../media/player.ts";
import type { MissedAudio } from "./missed-audio.ts";
import type { Reporter } from "./reporter.ts";
import type { SessionContext, SessionOptions } from "./session-state.ts";

type Context = SessionContext & { readonly presence: Store<Presence>; readonly earlier: MissedAudio };

/** How often, and for how long, the connection is checked for its first audio. */
const pollMs = 50;
const firstAudioMaxMs = 5_000;

/** PlaybackReports connects a session to a Reporter, which loads after the first audio. Each visit has its own. */
export class PlaybackReports {
  readonly #session: Context;
  readonly #options: SessionOptions;
  readonly #player: Player;
  #visit: { joinedAt: number; firstAudioMs?: number; reporter?: Reporter } | undefined;

  constructor(session: Context, options: SessionOptions, player: Player) {
    this.#session = session;
    this.#options = options;
    this.#player = player;
  }

  /** join begins a visit. */
  join(): void {
    this.#visit ??= { joinedAt: performance.now(), ...(this.#session.waits && { firstAudioMs: 0 }) };
  }

  /** connected waits for the first audio, and starts the reporter. */
  async connected(): Promise<void> {
    const visit = this.#visit;
    const silent = () => this.#player.peer?.getReceivers()[0]?.getSynchronizationSources().length === 0;
    for (let ms = 0; visit?.firstAudioMs === undefined && ms < firstAudioMaxMs && silent(); ms += pollMs) await new Promise((done) => setTimeout(done, pollMs));
    if (visit) visit.firstAudioMs ??= performance.now() - visit.joinedAt;
    await this.#load().catch(() => addEventListener("online", () => void this.connected(), { once: true }));
  }

  leave(): void {
    this.#visit?.reporter?.stop();
    this.#visit = undefined;
  }

  /** diagnose returns why the listener may not hear the room. */
  async diagnose(): Promise<Diagnosis> {
    const reporter = await this.#load();
    if (!reporter) throw new Said("Call listen() first.");
    return reporter.diagnose();
  }

  /** nodeOverloaded fetches whether the node of a user on stage has recently been overloaded. */
  async nodeOverloaded(): Promise<boolean> {
    const { api, room } = this.#options;
    return (await api.playback<{ overloaded?: boolean }>(this.#player.base, room)).overloaded === true;
  }

  async #load(): Promise<Reporter | undefined> {
    const [visit, session] = [this.#visit, this.#session];
    const loaded = visit && (await import("./reporter.ts"));
    if (!loaded || visit !== this.#visit) return undefined;
    const { api, room } = this.#options;
    const [presence, replay] = [() => session.presence.value, () => session.earlier.replay];
    return (visit.reporter ??= new loaded.Reporter(session, { api, room, player: this.#player, presence, replay, firstAudioMs: visit.firstAudioMs ?? 0 }));
  }
}
