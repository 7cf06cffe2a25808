import { Store } from "../core/store.ts";
import { moderates } from "../core/view.ts";
import type { Graph } from "../graph/graph.ts";
import { pollMs } from "../graph/graph.ts";
import { PlayedBranch } from "../graph/played-branch.ts";
import type { Source } from "../graph/sources.ts";
import { PlayError } from "../graph/sources.ts";
import type { Session } from "./session.ts";
import { sleep } from "./sleep.ts";

/** How long a start may wait for the connection, the audio device or the room. */
const startMs = 15_000;
/** How long the browser may suspend the audio thread before playback ends, and how long a busy machine may stall it. */
const [suspendedMs, stalledMs] = [3_000, 15_000];
/** The time for the end of a file to reach the node before the user is muted there. */
const drainMs = 500;

/**
 * PlayedAudio sends one file or tab as part of the user's own stream, so the room's mute, consent and recording apply to it as to
 * their voice. It ends when the room mutes the user, the microphone closes or the user no longer moderates.
 */
export class PlayedAudio {
  readonly state = new Store({ started: false, paused: false, volume: 1 });
  readonly source: Source;

  readonly #session: Session;
  readonly #stopped = new AbortController();
  #failure: PlayError | undefined;
  #done: Promise<unknown> = Promise.resolve();

  constructor(session: Session, source: Source) {
    this.#session = session;
    this.source = source;
  }

  /** run stops the previous audio and plays the source. It settles when playback has ended. */
  run(previous?: PlayedAudio): Promise<void> {
    const running = this.#run(previous);
    this.#done = running.catch(() => undefined);
    return running;
  }

  setPaused(paused: boolean): void {
    this.source.setPaused(paused);
    this.state.set({ paused });
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
    await this.#done;
  }

  async #run(previous: PlayedAudio | undefined): Promise<void> {
    const session = this.#session;
    const { shown, publisher } = session;
    try {
      if (previous) await previous.stop();
      await session.openMicrophone();
      const input = publisher.microphone?.input;
      await input?.loaded;
      // The feed must show an earlier mute first, or it would be taken for a moderator's.
      const settled = () => shown.value.voice.at === "up" && !shown.value.muting && (!shown.value.selfMuted || this.#mutedInRoom || session.pushToTalk);
      if (!(await this.#until(settled))) return;
      if (!input?.graph) throw new PlayError("stopped");
      await this.#play(input.graph);
    } finally {
      this.source.close();
      const mutes = shown.value.playing && shown.value.selfMuted;
      shown.set({ playing: false });
      if (mutes) await session.setMuted(true);
    }
    if (this.#failure) throw this.#failure;
  }

  async #play(graph: Graph): Promise<void> {
    const { shown, publisher } = this.#session;
    const { signal } = this.#stopped;
    const ended = (error?: PlayError) => {
      this.#failure = error;
      void sleep(drainMs, signal).then(() => this.stop());
    };
    graph.context.resume().catch(() => undefined);
    if (!(await this.#until(() => graph.running, "stopped"))) return;
    const branch = new PlayedBranch(graph, this.source.connect(graph.context, ended), !this.source.audible);
    const allowed = () => shown.value.playing && !this.#mutedInRoom && moderates(this.#session.role);
    const unsubscribe = shown.subscribe(() => this.state.value.started && !allowed() && this.#stopped.abort());
    try {
      await publisher.beginPlaying();
      if (!(await this.#until(allowed))) return;
      this.state.set({ started: true });
      this.setPaused(false);
      for (let ran = performance.now(); !signal.aborted; await sleep(pollMs, signal)) {
        if (graph.running) ran = performance.now();
        else if (performance.now() - ran > (graph.context.state === "running" ? stalledMs : suspendedMs)) throw new PlayError("stopped");
        this.state.set({ paused: this.source.isPaused() });
        branch.update(this.state.value.volume, shown.value.settings.speaker);
      }
    } finally {
      unsubscribe();
      branch.close();
    }
  }

  get #mutedInRoom(): boolean {
    return this.#session.shown.value.view?.participants[this.#session.me ?? ""]?.muted !== false;
  }

  /** until waits for a condition. It returns false if the user stops the audio or the microphone first, and throws timeout after startMs. */
  async #until(holds: () => boolean, timeout: PlayError["reason"] = "offline"): Promise<boolean> {
    const { signal } = this.#stopped;
    for (const deadline = Date.now() + startMs; !signal.aborted && this.#session.shown.value.microphone === "on"; await sleep(pollMs, signal)) {
      if (Date.now() > deadline) throw new PlayError(timeout);
      if (holds()) return true;
    }
    return false;
  }
}
