import type { News } from "../core/news.ts";
import { Store } from "../core/store.ts";
import type { Session } from "./session.ts";

/** BackgroundRoom keeps one room playing after the user navigates away from it. Opening another room closes it. */
export class BackgroundRoom {
  readonly state = new Store<{ room: string; session: Session | null }>({ room: "", session: null });
  readonly #notifyInBackground: (news: News) => void;
  #notify: (news: News) => void;

  /** notify receives the room's notifications while it plays in the background. */
  constructor(notify: (news: News) => void) {
    this.#notifyInBackground = notify;
    this.#notify = notify;
  }

  /** of returns the room's session if that room is playing in the background. */
  of(room: string): Session | null {
    const { room: playing, session } = this.state.value;
    return playing === room ? session : null;
  }

  /** news forwards a notification to the current receiver. */
  news(news: News): void {
    this.#notify(news);
  }

  /**
   * show brings a room to the foreground and sends its notifications to notify. The returned function moves the room to
   * the background, or closes it if the user has not joined.
   */
  show(room: string, session: Session, notify: (news: News) => void): () => void {
    const { session: before } = this.state.value;
    this.#notify = notify;
    if (before !== session) {
      before?.close();
      session.open();
    }
    this.state.set({ room: "", session: null });
    return () => {
      if (this.#notify !== notify) return session.close(); // the next room's effect has run before this cleanup
      this.#notify = this.#notifyInBackground;
      if (!session.shown.value.joined) return session.close();
      session.closeMicrophone();
      this.state.set({ room, session });
    };
  }

  /** stop closes the background room. */
  stop(): void {
    this.state.value.session?.close();
    this.state.set({ room: "", session: null });
  }
}
