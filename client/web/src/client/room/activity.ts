import { Ducking } from "../core/ducking.ts";
import { assignment } from "../core/interpretation.ts";
import { TalkingWhileMuted } from "../core/level.ts";
import { loudnessOf, sameSet, Speaking } from "../core/speaking.ts";
import { Store } from "../core/store.ts";
import { onStage } from "../core/view.ts";
import { isOpen } from "../core/voice.ts";
import { isAndroid, setsVolume } from "../media/platform.ts";
import type { Player } from "../media/player.ts";
import { TrackLevels } from "../media/track-levels.ts";
import type { Publisher } from "./publisher.ts";
import type { SessionContext } from "./session-state.ts";
import { voiceOf } from "./session-state.ts";

/** How often audio activity is sampled. At this rate the indicators have no visible lag. */
const sampleMs = 50;
/** After this long, silence is more than a pause. */
const quietMs = 10_000;
/** Android can silence the microphone of a hidden page without an event. This much digital silence reveals it. */
const cutOffMs = 3_000;
const recentMax = 20;

/** Activity tracks who is speaking. It also updates the microphone level and sets the volume of each track. */
export class Activity {
  /** loudness holds each active speaker's loudness, from 0 to 1. It has its own store because it changes 20 times a second. */
  readonly loudness = new Store<{ bySsrc: ReadonlyMap<number, number> }>({ bySsrc: new Map() });
  /** recent holds the last speakers that the user has heard, the latest first. They may have left the stage. */
  recent: ReadonlyArray<{ user: string; name: string }> = [];
  readonly #session: SessionContext;
  readonly #player: Player;
  readonly #publisher: Publisher;
  readonly #channel: () => string;
  readonly #speaking = new Speaking();
  readonly #ducking = new Ducking();
  readonly #levels = new TrackLevels();
  readonly #mutedHint = new TalkingWhileMuted();
  readonly #volumes = new Map<string, number>(); // by user; the default is 1
  #speech = 0; // when another speaker was last active
  #signal = 0; // when the microphone was last muted or delivered a signal
  #setsVolume: boolean | undefined;
  #timer: ReturnType<typeof setInterval> | undefined;

  /** channel returns the language that the user hears. */
  constructor(session: SessionContext, player: Player, publisher: Publisher, channel: () => string) {
    this.#channel = channel;
    this.#session = session;
    this.#player = player;
    this.#publisher = publisher;
  }

  start(): void {
    this.#timer ??= setInterval(() => this.#sample(), sampleMs);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.reset();
    this.#session.shown.set({ speaking: [] });
  }

  /** reset forgets the sources of the previous connection. */
  reset(): void {
    this.#speech = performance.now();
    this.#speaking.reset();
    this.#levels.release();
  }

  setUserVolume(user: string, volume: number): void {
    this.#volumes.set(user, Math.min(1, Math.max(0, volume)));
  }

  userVolume(user: string): number {
    return this.#volumes.get(user) ?? 1;
  }

  #sample(): void {
    this.#publisher.enforce();
    const now = performance.now();
    const { view, microphone, speaking, mutedHint } = this.#session.shown.value;
    this.#speaking.observe(now, this.#player.sources());
    const active = new Set(this.#speaking.active(now));
    this.#mix(now, active);
    const bySsrc = new Map([...active].map((ssrc) => [ssrc, this.#speaking.loudness(now, ssrc)]));
    const muted = !isOpen(voiceOf(this.#session));
    const graph = this.#publisher.microphone?.input.graph;
    if (active.size > 0) this.#speech = now;
    if (muted || !graph?.silent) this.#signal = now;
    const quiet = now - this.#speech > quietMs;
    const noSignal = now - this.#signal > (document.hidden && isAndroid() ? cutOffMs : quiet ? quietMs : Infinity);
    this.#session.shown.set({ quiet, noSignal });
    const me = this.#session.me;
    const mine = me === undefined ? undefined : view?.participants[me];
    if (microphone === "on" && graph) {
      const level = graph.level();
      this.#publisher.level.set({ level: Math.round(level * 50) / 50 });
      // Speakers do not receive their own audio, so their indicator uses the local level.
      if (mine && !muted && level > 0.3) bySsrc.set(mine.ssrc, loudnessOf(level * 54 - 60)); // the meter spans -60 to -6 dBFS
      const hint = this.#mutedHint.observe(now, level, muted);
      if (hint !== mutedHint) this.#session.shown.set({ mutedHint: hint });
    } else if (mutedHint) this.#session.shown.set({ mutedHint: false });
    if (this.#session.shown.value.behind) bySsrc.clear(); // the live speakers are not the ones that the user hears
    if (bySsrc.size > 0 || speaking.length > 0) this.loudness.set({ bySsrc });
    const next = [...bySsrc.keys()].sort((a, b) => a - b);
    if (sameSet(next, speaking)) return;
    for (const [user, { name, ssrc }] of Object.entries(view?.participants ?? {})) {
      if (active.has(ssrc)) this.recent = [{ user, name }, ...this.recent.filter((each) => each.user !== user)].slice(0, recentMax);
    }
    this.#session.shown.set({ speaking: next });
  }

  /**
   * mix sets each track's volume to the lowest volume among its active speakers, who share it in a mixed track. It
   * lowers the floor while an interpreter speaks, except backstage.
   */
  #mix(now: number, active: ReadonlySet<number>): void {
    const { view } = this.#session.shown.value;
    const speakers = Object.entries(view?.participants ?? {}).filter(([, { ssrc }]) => active.has(ssrc));
    const interprets = (user: string) => view?.state === "live" && assignment(view, user) !== "";
    const ssrcs = (interpreters: boolean) => speakers.filter(([user]) => interprets(user) === interpreters).map(([, { ssrc }]) => ssrc);
    const unmuted = Object.entries(view?.participants ?? {}).some(
      ([user, { muted }]) => !muted && interprets(user) && assignment(view, user) === this.#channel(),
    );
    this.#ducking.observe(now, ssrcs(true), ssrcs(false), unmuted);
    const ducks = this.#channel() !== "" && onStage(view?.participants[this.#session.me ?? ""]?.role ?? "listener");
    const fades = ducks && (this.#setsVolume ??= setsVolume());
    if (!fades) this.#levels.release();
    this.#player.mix((sources, track) => {
      const [only, ...others] = sources.filter((ssrc) => active.has(ssrc));
      if (fades && only !== undefined && others.length === 0) this.#ducking.measure(only, this.#levels.of(track));
      const volumes = speakers.filter(([, { ssrc }]) => sources.includes(ssrc)).map(([user]) => this.userVolume(user));
      const floor = this.#ducking.volume(sources);
      // An iPhone cannot lower a track, so it mutes the floor.
      return sources.some((ssrc) => active.has(ssrc)) ? Math.min(1, ...volumes) * (ducks && !fades ? Math.round(floor) : floor) : undefined;
    });
  }
}
