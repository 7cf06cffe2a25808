import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { Source } from "../../client/room/resume.ts";
import type { Behind } from "../../client/room/session-state.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/earlier.css";
import { span, text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { Again, Pause, Play } from "../shared/icons.tsx";

/** CatchUpBar shows how far behind the listener is while earlier audio plays, and offers the audio of a gap that has not played. */
export function CatchUpBar({ session }: { session: Session }): JSX.Element | null {
  const behind = useStore(session.shown, (state) => state.behind);
  const missed = useStore(session.shown, (state) => state.missed);
  const lost = useStore(session.shown, (state) => state.lost);
  const bookmark = useStore(session.shown, (state) => state.bookmark);
  const app = useApp();
  useEffect(() => {
    if (lost > 0) app.note(text.catchUp.lost({ time: span(lost) }));
  }, [lost]);
  useEffect(() => session.earlier.offerGaps(), [session]);
  if (bookmark && !behind && !missed) return <Earlier session={session} label={text.catchUp.bookmark} source="bookmark" />;
  return behind ? <Position session={session} behind={behind} /> : missed > 0 ? <Missed session={session} seconds={missed} /> : null;
}

/** Position says how far playback is behind the live room. A listener who has asked for the playback can also pause it. */
function Position({ session, behind: { seconds, controls } }: { session: Session; behind: Behind }): JSX.Element {
  const app = useApp();
  const toggle = useRef<HTMLButtonElement>(null);
  useEffect(() => (controls ? toggle.current?.focus() : app.say(text.room.catchingUp)), []); // the button that started playback is gone
  useEffect(() => () => app.unsay(text.room.catchingUp), []);
  const label = controls?.paused ? text.catchUp.resume : text.player.pause;
  return (
    <div class="missed catch-up">
      {controls && (
        <button ref={toggle} type="button" class="round quiet" aria-label={label} title={label} onClick={() => session.earlier.setPaused(!controls.paused)}>
          {controls.paused ? <Play /> : <Pause />}
        </button>
      )}
      <div class="catch-up-position">
        <span role="timer">{seconds > 0 ? text.catchUp.behind({ time: span(seconds) }) : text.room.catchingUp}</span>
        {controls && <progress aria-label={text.room.catchingUp} max={1} value={controls.progress} />}
      </div>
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
  return <Earlier session={session} label={label} source="gap" />;
}

/** Earlier is a button that plays the missed audio, or the recording from its start or the bookmark. */
export function Earlier(props: { session: Session; label: string; source: Source; started?: () => void }): JSX.Element {
  const app = useApp();
  const play = async () => {
    props.started?.();
    const outcome = await props.session.earlier.play(props.source);
    if (outcome === "nothing there") app.note(text.room.nothingMissed);
    else if (outcome === "caught up") app.say(text.announce.live);
  };
  return (
    <p class="missed soft">
      <button type="button" class="link" onClick={() => void app.attempt(play)}>
        <Again />
        {props.label}
      </button>
    </p>
  );
}
