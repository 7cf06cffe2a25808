import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { query } from "../../client/core/calls.ts";
import type { Door } from "../../client/core/api.ts";
import { assignment } from "../../client/core/interpretation.ts";
import { isPrivate } from "../../client/core/place.ts";
import type { View } from "../../client/core/view.ts";
import { moderates, onStage } from "../../client/core/view.ts";
import { keepsSentAudio } from "../../client/media/platform.ts";
import { playsFrames } from "../../client/media/frame-sink.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/recorded.css";
import { language, list, span, text } from "../../text/text.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { Earlier } from "./catch-up.tsx";
import { shownName } from "../shared/names.ts";
import { isRecorded, refuseRecording, useUndecided } from "./consent.ts";
import { useAnnouncement, useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Withdraw } from "./withdraw.tsx";
import type { NoticeProps } from "./notices.tsx";

interface Props {
  session: Session;
  view: View;
}

/** recordingTitle says whether the room is being recorded. Nothing is recorded before it is live. */
export function recordingTitle(view: View): string {
  return !view.recording?.on ? text.recording.stopped : view.state === "scheduled" ? text.schedule.willRecord : text.recording.on;
}

/** RecordingSheet says whose voice is recorded. A speaker can give or withdraw consent there, and a listener can play the recording. */
export function RecordingSheet({ session, view, close }: Props & { close: () => void }): JSX.Element {
  const joined = useStore(session.shown, (state) => state.joined);
  const { door } = useStore(useApp().state);
  const says = text.recording;
  const agreed = isRecorded(view, session.me);
  const speaks = onStage(session.role);
  const missing = Object.entries(view.participants).flatMap(([user, { name }]) => (isRecorded(view, user) ? [] : [shownName(name)]));
  const undecided = useUndecided(session, view);
  const refuse = () => {
    refuseRecording(session);
    close();
  };
  const playable = joined && !speaks && view.state === "live" && view.recording?.on && view.recording.access !== "private" && playsFrames();
  return (
    <Dialog title={recordingTitle(view)} close={close}>
      {view.recording?.on && moderates(session.role) && missing.length > 0 && (
        <p>
          {(agreed || speaks) && says.lead} {says.missing({ names: list(missing) })}
        </p>
      )}
      {view.recording?.on && <p>{agreed ? says.agreed : speaks ? says.refused : says.lead}</p>}
      <p class="soft">{terms(view, session.me, door).full}</p>
      <LimitedConsents view={view} />
      {speaks && door?.reportAudio && <p class="soft">{text.report.evidence}</p>}
      {(agreed || speaks) && (
        <Footer>
          {agreed ? <Withdraw session={session} room={view.id} removed={() => refuseRecording(session)} /> : <Agree session={session} view={view} />}
          {undecided && (
            <button type="button" class="plain" onClick={refuse}>
              {says.refuse}
            </button>
          )}
        </Footer>
      )}
      {playable && <Earlier session={session} label={says.fromStart} source="recording" started={close} />}
    </Dialog>
  );
}

/** mayBeKept reports whether the terms include that a published replay stays. A private room cannot be published. */
function mayBeKept(view: View, door: Door | undefined): boolean {
  return door?.keepsPublished === true && !isPrivate(view.id);
}

/** LimitedConsents warns the host and co-hosts that a speaker's consent will make the replay expire. */
export function LimitedConsents({ view }: { view: View }): JSX.Element | null {
  const { door } = useStore(useApp().state);
  const names = Object.values(view.recording?.limited ?? {}).map((name) => shownName(name));
  return names.length > 0 && mayBeKept(view, door) ? <p>{text.keeping.limited({ names: list(names) })}</p> : null;
}

/** Agree consents to the terms that are shown beside it. It first refreshes them, because the node stores its current retention period. */
function Agree({ session, view }: Props): JSX.Element {
  const app = useApp();
  const { door } = useStore(app.state);
  const [fresh, setFresh] = useState(false);
  useEffect(() => void app.refreshDoor().then(() => setFresh(true)), []);
  const [busy, run] = useBusy();
  const agree = () => void run(() => session.api.send<void>("PUT", `/recording/agreement${query({ whilePublished: mayBeKept(view, door) })}`));
  return (
    <button type="button" class="plain" disabled={busy || !fresh} onClick={agree}>
      {text.recording.agree}
    </button>
  );
}

/** Consent asks a speaker for consent until they answer. */
export function Consent({ session, view, open }: NoticeProps): JSX.Element | null {
  const { door } = useStore(useApp().state);
  const says = text.recording;
  const undecided = useUndecided(session, view);
  useAnnouncement(undecided ? says.ask : "");
  if (!undecided) return null;
  return (
    <section class="consent" aria-label={says.on}>
      <p tabIndex={0}>
        <strong>{says.ask}</strong>
        <small>
          {terms(view, session.me, door).brief}{" "}
          <button type="button" class="link" onClick={() => open({ is: "recording" })}>
            {says.details}
          </button>
        </small>
      </p>
      <div class="actions start">
        <Agree session={session} view={view} />
        <button type="button" class="plain" onClick={() => refuseRecording(session)}>
          {says.refuse}
        </button>
      </div>
    </section>
  );
}

/** Unsent asks a speaker whether to add what they said during an outage to the recording. */
export function Unsent({ session }: { session: Session }): JSX.Element | null {
  const { unsent, resolveUnsent } = useStore(session.shown);
  const says = text.recording;
  useAnnouncement(unsent > 0 ? says.unsent : "");
  if (unsent === 0) return null;
  return (
    <section class="consent" aria-label={says.unsent}>
      <p tabIndex={0}>
        <strong>{says.unsent}</strong>
        <small class="soft">{says.unsentLead({ time: span(unsent) })}</small>
      </p>
      <div class="actions start">
        <button type="button" class="plain" onClick={() => resolveUnsent?.(true)}>
          {says.unsentAdd}
        </button>
        <button type="button" class="plain" onClick={() => resolveUnsent?.(false)}>
          {says.unsentDiscard}
        </button>
      </div>
    </section>
  );
}

/** terms says who can play the recording, that it may be published, and how long it is kept. The full text adds tracks and outages. */
function terms(view: View, me: string | undefined, door: Door | undefined): { brief: string; full: string } {
  const keep = door?.recordingKeepSeconds ?? 0;
  const { recording, participants, host } = view;
  const says = text.recording;
  const owner = recording?.ownerName || participants[recording?.owner ?? host]?.name || text.roles.host;
  const [unit, length] = keep >= 86_400 ? (["day", 86_400] as const) : (["hour", 3600] as const);
  const time = new Intl.NumberFormat(language, { style: "unit", unit, unitDisplay: "long" }).format(Math.ceil(keep / length));
  const who = { link: says.termsLink, public: says.termsPublic, private: says.termsPrivate }[recording?.access ?? ("link" as const)];
  const outage = keepsSentAudio() && !assignment(view, me) ? says.termsOutage : "";
  const kept = mayBeKept(view, door) ? says.termsKeptPublished : says.termsKept;
  const briefly = mayBeKept(view, door) ? says.keptPublished : says.kept;
  return {
    brief: [who({ owner }), keep > 0 ? briefly({ time }) : ""].join(" "),
    full: [who({ owner }), says.termsTracks({ owner }), outage, keep > 0 ? kept({ time }) : ""].join(" "),
  };
}
