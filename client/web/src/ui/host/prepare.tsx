import type { JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import { moderates } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/schedule.css";
import { text } from "../../text/text.ts";
import { CalendarLink } from "../shared/calendar.tsx";
import { RemindButton } from "../shared/follow.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Back, Calendar, Mic, Share } from "../shared/icons.tsx";
import { Record } from "../shared/menu-icons.tsx";
import type { StatusProps } from "../room/sheets.ts";
import { RecoveryOffer } from "../settings/recovery.tsx";
import { LinkExpiry } from "./link-expiry.tsx";
import { ReturnLink } from "./return-link.tsx";
import { useSoundCheck } from "./start.tsx";
import { actsFor } from "../shared/own-shows.ts";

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

/** Prepare is the host's panel of a scheduled room. Backstage it makes way for the stage. */
function Prepare({ session, view, open }: StatusProps): JSX.Element {
  const { door } = useStore(useApp().state);
  const { joined } = useStore(session.shown);
  const [busy, enter] = useSoundCheck(session, open);
  return (
    <>
      <LinkExpiry startsAt={view.startsAt} />
      <ReturnLink session={session} view={view} />
      {!(joined && view.backstage) && (
        <section class="prepare" aria-labelledby="prepare">
          <h2 id="prepare">{text.schedule.prepare}</h2>
          <Step icon={<Share />} label={text.share.title} lead={text.schedule.shareLead} onClick={() => open({ is: "share" })} />
          {door?.record && <RecordSwitch session={session} view={view} />}
          <Step icon={<Mic />} label={text.backstage.enter} lead={text.backstage.lead} disabled={busy} onClick={enter} />
        </section>
      )}
      {!joined && <RecoveryOffer after="scheduling" />}
    </>
  );
}

/** Step is a line of the panel that leads elsewhere. */
function Step({ icon, label, lead, ...button }: { icon: JSX.Element; label: string; lead: string; disabled?: boolean; onClick: () => void }): JSX.Element {
  return (
    <button type="button" class="check prepare-step" {...button}>
      {icon}
      <span>
        {label}
        <small class="soft">{lead}</small>
      </span>
      <Back />
    </button>
  );
}

/** RecordSwitch turns recording on in advance. For the owner of a series, that includes later rooms, which then get a switch of their own. */
function RecordSwitch({ session, view }: { session: Session; view: View }): JSX.Element {
  const [busy, run] = useBusy();
  const on = view.recording?.on === true;
  const later = view.seriesRecorded === true;
  const ownsSeries = actsFor(session.me, view.repeat?.host);
  const toggle = async () => {
    await session.api.setRecorded(!on);
    if (ownsSeries && !on && !later) await session.api.recordSeries(true);
  };
  return (
    <div class="prepare-step">
      <label class="check">
        <Record />
        <span>
          {text.schedule.record}
          <small class="soft">{text.schedule.recordLead}</small>
        </span>
        <input type="checkbox" role="switch" checked={on} aria-busy={busy} onChange={() => void run(toggle)} />
      </label>
      {ownsSeries && (on || later) && (
        <label class="check prepare-later">
          <span>{text.schedule.recordLater}</span>
          <input type="checkbox" role="switch" checked={later} aria-busy={busy} onChange={() => void run(() => session.api.recordSeries(!later))} />
        </label>
      )}
    </div>
  );
}
