import type { Room, RoomEvents, RoomState } from "../client.ts";
import type { Emoji } from "../core/presence.ts";
import { Problem, Said } from "../core/problem.ts";
import type { Role } from "../core/view.ts";
import { onStage } from "../core/view.ts";
import type { SessionOptions, Auth } from "./session-state.ts";
import { Session } from "./session.ts";

/** The session options without the callbacks, which OpenRoom turns into events. */
type OpenRoomOptions = Omit<SessionOptions, "news" | "changed" | "failed">;

/** OpenRoom implements the public Room interface. Our own page uses it too. */
export class OpenRoom extends Session implements Room {
  readonly id: string;
  readonly #auth: Auth;
  readonly #listeners = new Map<keyof RoomEvents, Set<(value: never) => void>>();
  #lastError: unknown;
  #changeQueued = false; // a change event is queued

  constructor(options: OpenRoomOptions) {
    super({
      ...options,
      changed: (change) => this.#emit("event", change),
      news: (news) => this.#emit("news", news),
      failed: (error) => {
        this.#lastError = error;
        this.#emit("error", error instanceof Error ? error : new Error(String(error)));
      },
    });
    this.id = options.room;
    this.#auth = options.auth;
    this.shown.subscribe(() => this.#queueChange());
    this.presence.subscribe(() => this.#queueChange());
  }

  get state(): RoomState {
    const { view, gone, speaking, blocked, delayed, node, region } = this.shown.value;
    const { listeners, reactions, poorUplinks } = this.presence.value;
    const people = Object.entries(view?.participants ?? {}).map(([user, { name, role, muted, ssrc }]) => ({ user, name, role, muted, speaking: speaking.includes(ssrc), poorConnection: poorUplinks.includes(ssrc) }));
    const me = people.find(({ user }) => user === this.me);
    return {
      phase: this.phase,
      gone,
      title: view?.title ?? "",
      people: people.sort((a, b) => order.indexOf(a.role) - order.indexOf(b.role)),
      listeners: Math.max(listeners, view?.listeners ?? 0),
      reactions,
      asking: Object.entries(view?.requests ?? {})
        .sort(([, a], [, b]) => a.order - b.order)
        .map(([user, { name, note = "" }]) => ({ user, name, note })),
      role: this.role,
      muted: me?.muted !== false,
      needsTap: blocked,
      delayed,
      node,
      region,
      room: view,
    };
  }

  on<Type extends keyof RoomEvents>(type: Type, listener: (value: RoomEvents[Type]) => void): () => void {
    const listeners = this.#listeners.get(type) ?? new Set();
    this.#listeners.set(type, listeners.add(listener));
    return () => listeners.delete(listener);
  }

  async listen(): Promise<void> {
    this.unlock();
    await this.#auth.identify();
    this.#lastError = undefined;
    this.join();
    await this.#connected();
  }

  stop(): void {
    this.leave();
  }

  async speak(): Promise<void> {
    if (!this.shown.value.joined) await this.listen();
    if (!onStage(this.role)) throw new Said("Only people on stage can speak. Call ask(), and wait for a host's approval.");
    await this.openMicrophone();
    await this.setMuted(false);
  }

  mute(): Promise<void> {
    return this.setMuted(true);
  }

  override async ask(note = ""): Promise<void> {
    await this.#auth.identify();
    await super.ask(note);
  }

  async react(emoji: Emoji): Promise<void> {
    await this.#auth.identify();
    await this.api.react(emoji);
  }

  /** connected resolves when the room's audio is playing. */
  #connected(): Promise<void> {
    return new Promise((resolve, reject) => {
      const check = () => {
        const { joined, gone } = this.shown.value;
        if (joined && this.phase !== "live" && !this.waits) return;
        off();
        if (joined && this.waits) {
          queueMicrotask(() => this.leave());
          reject(new Problem(409, "The room is not live", "not-live"));
        } else if (joined) resolve();
        else queueMicrotask(() => reject(this.#lastError ?? new Said(gone === null ? "The sound was stopped." : `The room cannot be heard: ${gone}.`))); // the error is reported just after the state change
      };
      const off = this.shown.subscribe(check);
      check();
    });
  }

  /** queueChange emits one change event for all changes made in the current task. */
  #queueChange(): void {
    if (this.#changeQueued || !this.#listeners.has("change")) return;
    this.#changeQueued = true;
    queueMicrotask(() => {
      this.#changeQueued = false;
      this.#emit("change", this.state);
    });
  }

  #emit<Type extends keyof RoomEvents>(type: Type, value: RoomEvents[Type]): void {
    for (const listener of [...(this.#listeners.get(type) ?? [])]) (listener as (value: RoomEvents[Type]) => void)(value);
  }
}

const order: readonly Role[] = ["host", "cohost", "speaker", "listener"];
