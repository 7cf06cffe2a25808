import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { assignment } from "../../client/core/interpretation.ts";
import type { View } from "../../client/core/view.ts";
import { onStage } from "../../client/core/view.ts";
import { isOpen } from "../../client/core/voice.ts";
import { voiceOf } from "../../client/room/session-state.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/backstage.css";
import { text } from "../../text/text.ts";
import { Invitation, Join, Resume } from "./dock.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Door, Mic, Play } from "../shared/icons.tsx";
import type { Sheet } from "./sheets.ts";
import { MicrophoneButton } from "./microphone.tsx";
import { useConfirmedStart, useSoundCheck } from "../host/start.tsx";

interface Props {
  session: Session;
  view: View;
  open: (sheet: Sheet) => void;
}

/** ScheduledDock is the control bar of a room that has not started. Users on stage can go backstage, and listeners can wait. */
export function ScheduledDock({ session, view, open }: Props): JSX.Element {
  const { joined } = useStore(session.shown);
  const { place } = useStore(useApp().state);
  const speaker = onStage(session.role);
  const inviter = view.invitations[session.me ?? ""]?.by;
  if (speaker && joined && view.backstage) return <Backstage session={session} view={view} open={open} />;
  if (speaker) {
    return <div class="dock-row wraps">{session.role === "host" ? <Start session={session} view={view} /> : <Enter session={session} open={open} />}</div>;
  }
  if (!joined) return <Join session={session} view={view} open={open} label={place.key === "" ? text.backstage.wait : text.backstage.join} />;
  if (inviter === undefined) {
    return (
      <div class="dock-row waiting-row">
        <p class="before-start" role="status">
          {text.backstage.waiting}
        </p>
        <Leave session={session} />
      </div>
    );
  }
  return (
    <>
      {!assignment(view, session.me) && <p class="before-start">{text.room.invited({ name: view.participants[inviter]?.name ?? inviter })}</p>}
      <div class="dock-row">
        <Invitation session={session} open={open} />
        <Leave session={session} />
      </div>
    </>
  );
}

/** Backstage holds the controls of a user who is backstage. When the backstage ends, it tells the user who can hear them. */
function Backstage({ session, view, open }: Props): JSX.Element {
  const app = useApp();
  const { blocked, microphone } = useStore(session.shown);
  useEffect(
    () => () => {
      const { view: next, joined } = session.shown.value;
      const heard = isOpen(voiceOf(session));
      if (joined && next?.state === "live") {
        app.clear(); // so that this note stands out
        app.note(!heard ? text.backstage.liveMuted : assignment(next, session.me) ? text.interpretation.youOnAir : text.backstage.live);
      } else if (joined && next?.state === "scheduled" && !next.backstage) app.note(text.backstage.closed);
    },
    [session],
  );
  return (
    <>
      {/* The meter separates Start from Mute, because starting cannot be undone. */}
      {session.role === "host" && (
        <div class="dock-row wraps">
          <Start session={session} view={view} />
        </div>
      )}
      <div class="before-start">
        <p role="status">
          <strong>{text.backstage.title}</strong> · {text.backstage.lead} {text.backstage.opens}
        </p>
        <div class="backstage-check">
          <Meter session={session} />
          <button type="button" class="link" onClick={() => open({ is: "sound-check" })}>
            {text.mic.test}
          </button>
        </div>
      </div>
      {blocked && microphone === "on" && (
        <div class="dock-row">
          <Resume session={session} />
        </div>
      )}
      <div class="dock-row">
        {blocked && microphone !== "on" ? <Resume session={session} /> : <MicrophoneButton session={session} view={view} open={open} />}
        <Leave session={session} />
      </div>
    </>
  );
}

/** Meter shows the microphone level, even while the user is muted. */
function Meter({ session }: { session: Session }): JSX.Element {
  const { level } = useStore(session.level);
  return (
    <label class="backstage-meter">
      <span>{text.mic.level}</span>
      <meter class="loudness" min={0} max={1} high={0.95} value={level} />
    </label>
  );
}

/** Enter takes a user who is on the stage of a scheduled room backstage. */
function Enter({ session, open }: Omit<Props, "view">): JSX.Element {
  const [busy, enter] = useSoundCheck(session, open);
  return (
    <button type="button" class="primary grow" disabled={busy} onClick={enter}>
      <Mic />
      {text.backstage.enter}
    </button>
  );
}

function Start({ session, view }: { session: Session; view: View }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const start = () => {
    session.unlock();
    void run(async () => {
      await session.api.start();
      app.started = view.id;
      session.join();
    });
  };
  const [press, confirmation] = useConfirmedStart(view, start);
  return (
    <>
      <button type="button" class="primary grow" disabled={busy} onClick={press}>
        <Play />
        {text.room.start}
      </button>
      {confirmation}
    </>
  );
}

function Leave({ session }: { session: Session }): JSX.Element {
  return (
    <button type="button" class="round quiet" aria-label={text.room.leave} title={text.room.leave} onClick={() => session.leave()}>
      <Door />
    </button>
  );
}
