import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import { moderates } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/schedule.css";
import { text } from "../../text/text.ts";
import { CalendarLink } from "../shared/calendar.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { RemindButton } from "../shared/follow.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Calendar, Share } from "../shared/icons.tsx";
import { CancelChoices, ScheduleSheet } from "./schedule.tsx";
import { SpeakerLink } from "../room/share.tsx";
import type { StatusProps } from "../room/status.tsx";
import { RecoveryOffer } from "../settings/recovery.tsx";
import { ReturnLink } from "./return-link.tsx";

/** Upcoming says how often a scheduled room repeats. It shows its host the panel for preparing it, and offers a reminder to those who have not joined. */
export function Upcoming({ session, view, open }: StatusProps): JSX.Element {
  const joined = useStore(session.shown, (state) => state.joined);
  const waiting = useStore(session.presence, (presence) => presence.waiting);
  return (
    <>
      {view.repeat && (
        <p class="repeats soft">
          <Calendar />
          {text.schedule[view.repeat.rule]}
        </p>
      )}
      {waiting > 0 && moderates(session.role) && <p class="soft">{text.backstage.waitingCount({ n: waiting })}</p>}
      {session.role === "host" ? (
        <Prepare session={session} view={view} open={open} />
      ) : (
        !joined && (
          <div class="actions start">
            <RemindButton room={view.id} />
            <CalendarLink room={view} />
          </div>
        )
      )}
    </>
  );
}

/** Prepare is the host's panel of a scheduled room. It collapses when the host joins, so that the stage is in view. */
function Prepare({ session, view, open: openSheet }: StatusProps): JSX.Element {
  const { door } = useStore(useApp().state);
  const { joined } = useStore(session.shown);
  const [sheet, open] = useState<"schedule" | "skip" | null>(null);
  const close = () => open(null);
  return (
    <>
      <ReturnLink session={session} view={view} />
      {!joined && <RecoveryOffer after="scheduling" />}
      <details class="prepare fold" open={!joined}>
        <summary>{text.schedule.prepare}</summary>
        <div class="prepare-steps">
          <div class="actions start">
            <button type="button" class="plain" onClick={() => openSheet({ is: "share" })}>
              <Share />
              {text.share.title}
            </button>
            <button type="button" class="plain" onClick={() => openSheet({ is: "poll" })}>
              {text.polls.prepare}
            </button>
          </div>
          <SpeakerLink session={session} view={view} />
          {door?.record && <RecordSwitch session={session} view={view} />}
          <div class="share-link">
            <h2>{text.schedule.title}</h2>
            <div class="actions start">
              <button type="button" class="plain" onClick={() => open("schedule")}>
                {text.schedule.change}
              </button>
              {view.repeat && (
                <button type="button" class="plain" onClick={() => open("skip")}>
                  {text.schedule.skip}
                </button>
              )}
            </div>
            <RemindButton room={view.id} hosting />
          </div>
        </div>
      </details>
      {sheet === "schedule" && <ScheduleSheet session={session} view={view} close={close} />}
      {sheet === "skip" && (
        <Dialog title={text.schedule.skip} close={close}>
          <div class="form">
            <CancelChoices session={session} close={close} />
          </div>
        </Dialog>
      )}
    </>
  );
}

/** RecordSwitch turns recording on in advance. For the owner of a series, that includes later rooms, which then get a switch of their own. */
function RecordSwitch({ session, view }: { session: Session; view: View }): JSX.Element {
  const [busy, run] = useBusy();
  const on = view.recording?.on === true;
  const later = view.seriesRecorded === true;
  const ownsSeries = view.repeat !== undefined && view.repeat.host === session.me;
  const toggle = async () => {
    await session.api.setRecorded(!on);
    if (ownsSeries && !on && !later) await session.api.recordSeries(true);
  };
  return (
    <div>
      <label class="check">
        <input type="checkbox" role="switch" checked={on} aria-busy={busy} onChange={() => void run(toggle)} />
        <span>
          {text.schedule.record}
          <small class="soft">{text.schedule.recordLead}</small>
        </span>
      </label>
      {ownsSeries && (on || later) && (
        <label class="check">
          <input type="checkbox" role="switch" checked={later} aria-busy={busy} onChange={() => void run(() => session.api.recordSeries(!later))} />
          <span>{text.schedule.recordLater}</span>
        </label>
      )}
    </div>
  );
}
