import type { JSX } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import { moderates } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text, when } from "../../text/text.ts";
import { Farewell } from "../shared/farewell.tsx";
import { useLater } from "../shared/hooks.ts";
import { admits, ownerOf, ownsRoom } from "../shared/ownership.ts";
import { actsFor } from "../shared/own-shows.ts";

/** Ended is the screen of an ended room. If the user may play its recording, it is the replay page. The host also sees a summary and can erase the room. */
export function Ended({ session, view }: { session: Session; view: View }): JSX.Element {
  const { recording } = view;
  const [deletedHere, setDeleted] = useState(false); // the response can arrive before the event
  const last = useRef(recording);
  last.current = recording ?? last.current;
  const deleted = deletedHere || (!recording && last.current !== undefined);
  const owns = actsFor(session.me, last.current?.owner ?? ownerOf(view));
  const playable = recording && !deleted && (recording.access !== "private" || owns);
  const offered = useEver(playable === true);
  const speaks = useEver(recording?.agreed.includes(session.me ?? "") === true) && !deleted; // Voice also confirms a withdrawal
  const changes = recording !== undefined || admits(session, view);
  useEffect(() => (changes ? session.followEnded() : undefined), [session, changes]);
  const replay = useLater(playable === true, () => import("./replay.tsx"));
  const revision = JSON.stringify([session.me, owns, recording]);
  const index = useMemo(() => (playable && !replay ? session.api.recorded().catch(() => undefined) : undefined), [revision]); // loads with the code
  const cohosted = !ownsRoom(session, view) && moderates(session.role);
  const summary = useLater(ownsRoom(session, view) || cohosted, () => import("./summary.tsx"));
  const next = useLater(false, () => import("./ended-next.tsx"));
  const reason = view.operatorEnd?.reason ?? "";
  const actions = (
    <>
      {next && !playable && <next.EndedHost view={view} />}
      {playable && view.operatorEnd && <p class="notice">{[text.gone.operator, reason && text.gone.reason({ reason })].filter(Boolean).join(" · ")}</p>}
      {next && !playable && !view.operatorEnd && <next.ScheduleNext view={view} />}
      {next && !playable && <next.EndedShare session={session} view={view} />}
      {recording && !playable && !offered && !deleted && <p class="soft">{text.recording.notShared}</p>}
      {ownsRoom(session, view) && !view.cancelled && summary && <summary.RoomSummary session={session} view={view} />}
      {cohosted && !view.cancelled && summary && <summary.CohostSummary view={view} />}
      {next && <next.AttendanceDownload session={session} view={view} />}
      {next && <next.EndedQuestions session={session} view={view} />}
      {deleted && (owns || !offered) && <p class="soft">{text.recording.dropped}</p>}
      {!playable && speaks && <Voice session={session} room={view.id} />}
      {!playable && ownsRoom(session, view) && summary && <summary.Erase session={session} />}
    </>
  );
  if (view.operatorEnd && !playable) return <Farewell title={text.gone.operator} lead={view.title} reason={reason} below={actions} />;
  if (view.cancelled)
    return (
      <Farewell
        title={text.schedule.cancelled}
        lead={text.schedule.cancelledLead({ title: view.title, when: when(view.startsAt, Infinity) })}
        below={actions}
      />
    );
  if (!playable && offered && !owns)
    return <Farewell title={deleted ? text.recording.wasDeleted : text.recording.isPrivate} lead={view.title} below={actions} />;
  if (!playable) return <Farewell title={text.gone.ended} lead={`${view.title}. ${text.gone.endedLead}`} below={actions} />;
  if (!replay) return <main class="room" aria-busy="true" />;
  return (
    <replay.Replay session={session} view={view} index={index} owns={owns} speaks={speaks} deleted={() => setDeleted(true)}>
      {actions}
    </replay.Replay>
  );
}

/** useEver reports whether a condition has been true in this render or an earlier one. */
function useEver(condition: boolean): boolean {
  const ever = useRef(false);
  return (ever.current ||= condition);
}

/** Voice loads the buttons that remove the user's voice from the recording. */
export function Voice(props: { session: Session; room: string }): JSX.Element | null {
  const part = useLater(true, () => import("../room/withdraw.tsx"));
  return part && <part.WithdrawAfter {...props} />;
}

/** Successor loads the link from an erased room to the next room of its series. */
export function Successor({ room }: { room: string }): JSX.Element | null {
  const part = useLater(true, () => import("./ended-next.tsx"));
  return part && <part.NextRoom room={room} />;
}
