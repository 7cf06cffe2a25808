import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { Session } from "../client/room/session.ts";
import { text } from "../text/text.ts";
import { useApp, useStore } from "./hooks.ts";
import { Again } from "./icons.tsx";


/** Missed offers to play the audio that was missed during an outage. */
export function Missed({ session, seconds }: { session: Session; seconds: number }): JSX.Element {
  const app = useApp();
  const label = text.room.missed({ n: seconds });
  useEffect(() => app.say(`${label}.`), [seconds]);
  return <Earlier session={session} label={label} />;
}

/**
 * Earlier plays the missed audio, or the recording from its start if whole is set. During playback it offers to return
 * to live.
 */
export function Earlier({ session, label, whole }: { session: Session; label: string; whole?: boolean }): JSX.Element {
  const app = useApp();
  const { catchUp } = session;
  const { playing } = useStore(catchUp.state);
  const play = async () => {
    const end = await catchUp.play(whole);
    if (end === "nothing there") app.note(text.room.nothingMissed);
    else if (end === "caught up") app.say(text.announce.live);
  };
  return (
    <p class="missed soft">
      {playing && text.room.catchingUp}
      <button type="button" class="link" onClick={() => (playing ? catchUp.stop() : void app.attempt(play))}>
        {!playing && <Again />}
        {playing ? text.room.backToLive : label}
      </button>
    </p>
  );
}
