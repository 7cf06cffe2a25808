import type { RoomEvents } from "../client.ts";
import type { SessionOptions } from "./session-state.ts";
import { Session } from "./session.ts";

/** The session options without the callbacks, which OpenRoom turns into events. */
export type OpenRoomOptions = Omit<SessionOptions, "news" | "changed" | "failed">;

/** OpenRoom is a Session that emits events. Our own page uses it directly, and PublicRoom extends it. */
export class OpenRoom extends Session {
  readonly #listeners = new Map<keyof RoomEvents, Set<(value: never) => void>>();

  constructor(options: OpenRoomOptions) {
    super({
      ...options,
      changed: (change) => this.emit("event", change),
      news: (news) => this.emit("news", news),
      failed: (error) => this.fail(error),
    });
  }

  on<Type extends keyof RoomEvents>(type: Type, listener: (value: RoomEvents[Type]) => void): () => void {
    const listeners = this.#listeners.get(type) ?? new Set();
    this.#listeners.set(type, listeners.add(listener));
    return () => void listeners.delete(listener);
  }

  protected fail(error: unknown): void {
    this.emit("error", error instanceof Error ? error : new Error(String(error)));
  }

  protected emit<Type extends keyof RoomEvents>(type: Type, value: RoomEvents[Type]): void {
    for (const listener of [...(this.#listeners.get(type) ?? [])]) (listener as (value: RoomEvents[Type]) => void)(value);
  }
}
