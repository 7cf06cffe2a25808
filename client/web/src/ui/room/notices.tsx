import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { crowded, positionOf } from "../../client/core/line.ts";
import type { View } from "../../client/core/view.ts";
import { moderates, onStage } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text, when } from "../../text/text.ts";
import { useAnnouncement, useApp, useLater, useNow, useStore } from "../shared/hooks.ts";
import { Cross } from "../shared/icons.tsx";
import { Answers, docked, Notes } from "../shared/notes.tsx";
import type { Sheet } from "./sheets.ts";
import { microphoneNotice } from "./microphone.tsx";

/** NoticeProps are the props of a notice that opens a sheet. */
export interface NoticeProps {
  session: Session;
  view: View;
  open: (sheet: Sheet) => void;
}

/**
 * Notices is the room's only place for notices. They are listed by priority, and the style sheet displays the first.
 * Questions precede the states that can last indefinitely, so that they can always be answered.
 */
export function Notices(props: NoticeProps): JSX.Element {
  const { session, view } = props;
  const { joined, sound, restarts, delayed, cached, lockedOut, microphone } = useStore(session.shown);
  const { fault, state, talking } = useStore(microphoneNotice);
  const now = useNow(20_000);
  const speaks = onStage(session.role);
  const position = positionOf(sound);
  const inside = joined && view.state === "live";
  const recorded = useLater(view.recording?.on === true, () => import("./chips.tsx"));
  const later = useLater(speaks, () => import("./menu.tsx"));
  const host = inside && moderates(session.role) && later;
  useLayoutEffect(() => {
    docked.set({ on: true });
    return () => docked.set({ on: false });
  }, []);
  return (
    <div class="notices">
      {host && <host.LoudAlert {...props} />}
      <Notes />
      {view.handoffRequests && session.role === "host" && <HandoffRequests {...props} />}
      {recorded && <recorded.Unsent session={session} />}
      {recorded && <recorded.Consent {...props} />}
      <Answers />
      {restarts && <Notice words={text.room.restarts} />}
      {fault && <p class="urgent">{fault}</p>}
      {crowded(sound) && <Notice words={position > 0 ? text.refused.inLine({ position }) : text.refused.wait} subject={milestone(position)} />}
      {lockedOut && <Notice words={`${text.refused.locked} ${text.room.lockedOut}`} />}
      {view.heldUntil && <Notice words={text.room.held({ when: when(view.heldUntil, now) })} subject={view.heldUntil} />}
      {joined && (speaks || view.rotation) && <EvidenceNotice session={session} />}
      {state && <p>{state}</p>}
      {later && <later.SpeakerAdvice {...props} />}
      {talking && <p>{text.room.mutedHint}</p>}
      {host && <host.HearingWarning session={session} />}
      {host && <host.RaidNotice {...props} />}
      {host && <host.ToQueue view={view} />}
      {inside && later && <later.BrowserOffer {...props} />}
      {delayed && session.phase === "live" && <Notice words={cached ? text.room.cached : text.room.delayed} />}
      {inside && session.role === "speaker" && microphone === "off" && <p>{text.news.youOnStage}</p>}
    </div>
  );
}

/** milestone changes whenever a position in a line has halved, so that a screen reader does not speak every step. */
export const milestone = (position: number): number => Math.floor(Math.log2(position));

/** Notice is a notice that screen readers announce when it appears, and when its subject changes. */
function Notice({ words, subject }: { words: string; subject?: unknown }): JSX.Element {
  useAnnouncement(words, subject);
  return <p>{words}</p>;
}

/** HandoffRequests loads the prompt for another host's request to send their listeners here. */
function HandoffRequests(props: { session: Session; view: View }): JSX.Element | null {
  const part = useLater(true, () => import("../host/handoff.tsx"));
  return part && <part.IncomingHandoff {...props} />;
}

/**
 * EvidenceNotice says that a report keeps the user's audio, until they close it or unmute while it is displayed. In a room with turns,
 * listeners see it too, because a turn unmutes them without another tap.
 */
function EvidenceNotice({ session }: { session: Session }): JSX.Element | null {
  const app = useApp();
  const keeps = useStore(app.state, ({ door }) => door?.reportAudio === true);
  const muted = useStore(session.shown, (state) => state.selfMuted);
  const speaks = onStage(session.role);
  const element = useRef<HTMLDivElement>(null);
  const [read, setRead] = useState(false);
  useEffect(() => void (speaks && app.refreshDoor()), [speaks]);
  useEffect(() => {
    if (keeps && muted && !read) app.say(text.report.evidence);
  }, [keeps, muted]);
  useEffect(() => {
    if (!muted && element.current?.offsetParent) setRead(true);
  }, [muted]);
  if (!keeps || read) return null;
  return (
    <div ref={element} class="evidence">
      <p>{text.report.evidence}</p>
      <button type="button" class="round quiet" aria-label={text.room.dismiss} onClick={() => setRead(true)}>
        <Cross />
      </button>
    </div>
  );
}
