import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { CatchUp } from "../../client/room/catch-up.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/earlier.css";
import { span, text } from "../../text/text.ts";
import { useApp, useNow, useStore } from "../shared/hooks.ts";
import { Again, Pause, Play } from "../shared/icons.tsx";

/** CatchUpBar offers the audio that was missed during an outage, and shows the controls while earlier audio plays. */
export function CatchUpBar({ session }: { session: Session }): JSX.Element | null {
  const { seconds, playing } = useStore(session.catchUp(CatchUp).state);
  const behind = useStore(session.shown, (state) => state.behind?.seconds);
  if (behind !== undefined) return <Behind session={session} seconds={behind} />;
  return playing ? <CatchUpControls session={session} /> : seconds > 0 ? <Missed session={session} seconds={seconds} /> : null;
}

/** Behind says how far behind the live room a listener is after an outage. */
function Behind({ session, seconds }: { session: Session; seconds: number }): JSX.Element {
  const app = useApp();
  useEffect(() => app.say(text.room.catchingUp), []);
  return (
    <div class="missed catch-up">
      <span class="catch-up-position" role="timer">
        {text.catchUp.behind({ time: span(seconds) })}
      </span>
      <button type="button" class="plain" onClick={() => session.goLive()}>
        {text.room.backToLive}
      </button>
    </div>
  );
}

/** Missed offers to play the audio that was missed during an outage. */
function Missed({ session, seconds }: { session: Session; seconds: number }): JSX.Element {
  const app = useApp();
  const label = text.room.missed({ n: seconds });
  useEffect(() => app.say(`${label}.`), [seconds]);
  return <Earlier session={session} label={label} />;
}

/** Earlier plays the missed audio, or the recording from its start if whole is set. */
export function Earlier({ session, label, whole, started }: { session: Session; label: string; whole?: boolean; started?: () => void }): JSX.Element {
  const app = useApp();
  const play = async () => {
    started?.();
    if (whole) session.goLive();
    const end = await session.catchUp(CatchUp).play(whole);
    if (end === "nothing there") app.note(text.room.nothingMissed);
    else if (end === "caught up") app.say(text.announce.live);
  };
  return (
    <p class="missed soft">
      <button type="button" class="link" onClick={() => void app.attempt(play)}>
        <Again />
        {label}
      </button>
    </p>
  );
}

/** CatchUpControls shows how far playback is behind the live room, and lets the listener pause or jump to live. */
function CatchUpControls({ session }: { session: Session }): JSX.Element {
  const catchUp = session.catchUp(CatchUp);
  useNow(250);
  const toggle = useRef<HTMLButtonElement>(null);
  useEffect(() => toggle.current?.focus(), []); // the button that started playback is gone
  const { paused, position } = catchUp;
  const label = paused ? text.catchUp.resume : text.player.pause;
  const status = position ? text.catchUp.behind({ time: span(position.behind / 1000) }) : text.room.catchingUp;
  return (
    <div class="missed catch-up">
      <button ref={toggle} type="button" class="round quiet" aria-label={label} title={label} onClick={() => catchUp.setPaused(!paused)}>
        {paused ? <Play /> : <Pause />}
      </button>
      <div class="catch-up-position">
        <span role="timer">{status}</span>
        <progress aria-label={text.room.catchingUp} max={1} value={position ? position.played / (position.played + position.behind || 1) : 0} />
      </div>
      <button type="button" class="plain" onClick={() => catchUp.stop()}>
        {text.room.backToLive}
      </button>
    </div>
  );
}
