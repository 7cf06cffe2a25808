import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useBottomBar } from "../shared/bottom-bar.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { Cross, Pause, Play } from "../shared/icons.tsx";
import { lowerHand } from "../room/leave-room.ts";
import { useLockScreen } from "../room/room.tsx";

/** Player is the lobby's mini player for the background room. It links back to the room. */
export function Player(): JSX.Element | null {
  const { room, session } = useStore(useApp().background.state);
  return session && <Playing key={room} room={room} session={session} />;
}

function Playing({ room, session }: { room: string; session: Session }): JSX.Element {
  const app = useApp();
  const { view, gone, joined, blocked } = useStore(session.shown);
  const bar = useBottomBar();
  useLockScreen(session, room);
  const over = gone !== null || view?.state === "ended";
  useEffect(() => {
    if (!over) return;
    if (gone) app.note(text.gone[gone], true); // the end of a room has its own notification
    app.background.stop();
  }, [over]);
  const title = view?.title ?? "";
  const plays = joined && !blocked;
  const press = () => {
    if (plays) return session.leave();
    session.unlock();
    if (!joined) session.join();
  };
  const leave = () => {
    lowerHand(app, session);
    app.background.stop();
  };
  return (
    <section ref={bar} class="player" aria-label={text.player.label}>
      <button type="button" class="player-room" title={text.player.back({ title })} onClick={() => app.go(`/r/${room}`)}>
        <bdi class="player-title">{title}</bdi>
        <span class={`pill ${session.phase}`}>
          <span class="dot" aria-hidden="true" />
          {joined ? text.phases[view?.state === "scheduled" ? "scheduled" : session.phase] : text.player.paused}
        </span>
      </button>
      <button
        type="button"
        class="round"
        aria-label={plays ? text.player.pause : text.player.play}
        title={plays ? text.player.pause : text.player.play}
        onClick={press}
      >
        {plays ? <Pause /> : <Play />}
      </button>
      <button type="button" class="round quiet" aria-label={text.room.leave} title={text.room.leave} onClick={leave}>
        <Cross />
      </button>
    </section>
  );
}
