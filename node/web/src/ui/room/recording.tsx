import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Store } from "../../client/core/store.ts";
import type { View } from "../../client/core/view.ts";
import { moderates, onStage } from "../../client/core/view.ts";
import { CatchUp } from "../../client/room/catch-up.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/recorded.css";
import { language, list, text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { Earlier } from "./catch-up.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Withdraw } from "./withdraw.tsx";

export { BotNotice, RecognizerNotice } from "./bots.tsx"; // the privacy notices load together

interface Props {
  session: Session;
  view: View;
}

/** Rooms in which the user has declined, so that they are not asked twice. */
const refusals = new Store<Record<string, boolean>>({});

/** titleOf says that recording is on. Nothing is recorded before the room is live. */
function titleOf(view: View): string {
  return view.state === "scheduled" ? text.schedule.willRecord : text.recording.on;
}

function hasAgreed({ session, view }: Props): boolean {
  return session.me !== undefined && view.recording?.agreed.includes(session.me) === true;
}

/**
 * RecordingChip shows beside the title that a room is being recorded, and opens the details. It remains after recording has
 * stopped for users who may want to remove their voice.
 */
export function RecordingChip(props: Props): JSX.Element | null {
  const [open, setOpen] = useState(false);
  const on = props.view.recording?.on === true;
  const live = props.view.state === "live";
  if (!on && !(live && hasAgreed(props))) return null;
  const title = on ? titleOf(props.view) : text.recording.stopped;
  return (
    <>
      <button type="button" class={on && live ? "rec on" : "rec"} aria-haspopup="dialog" title={title} onClick={() => setOpen(true)}>
        <span class="rec-chip">
          <span class="dot" aria-hidden="true" />
          {text.recording.chip}
        </span>
        <span class="hidden">: {title}</span>
      </button>
      {open && (
        <Dialog title={title} close={() => setOpen(false)}>
          <Details {...props} />
        </Dialog>
      )}
    </>
  );
}

/** Details says whose voice is recorded, and lets a speaker give or withdraw consent. */
function Details({ session, view }: Props): JSX.Element {
  const { door } = useStore(useApp().state);
  const says = text.recording;
  const agreed = hasAgreed({ session, view });
  const speaks = onStage(session.role);
  const missing = Object.entries(view.participants).flatMap(([user, { name }]) => (view.recording?.agreed.includes(user) ? [] : [name || user]));
  return (
    <>
      {view.recording?.on && <p>{agreed ? says.agreed : speaks ? says.refused : says.lead}</p>}
      <p class="soft">{terms(view, door?.recordingKeepSeconds)}</p>
      {view.recording?.on && moderates(session.role) && missing.length > 0 && <p>{says.missing({ names: list(missing) })}</p>}
      {(agreed || speaks) && (
        <div class="actions start">
          {agreed ? <Withdraw session={session} room={view.id} removed={() => refusals.set({ [view.id]: true })} /> : <Agree session={session} />}
        </div>
      )}
    </>
  );
}

function Agree({ session }: { session: Session }): JSX.Element {
  const [busy, run] = useBusy();
  return (
    <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.agree(true))}>
      {text.recording.agree}
    </button>
  );
}

/** Recorded asks a speaker for consent until they answer, and offers a listener the recording from its start. */
export function Recorded({ session, view }: Props): JSX.Element | null {
  const { joined } = useStore(session.shown);
  const { seconds, playing } = useStore(session.catchUp(CatchUp).state); // the dock offers missed audio and controls playback
  const { door } = useStore(useApp().state);
  const refused = useStore(refusals)[view.id];
  const says = text.recording;
  if (!view.recording?.on) return null;
  if (!onStage(session.role)) {
    const playable = view.state === "live" && view.recording.access !== "private" && session.playsFiles;
    return playable && joined && seconds === 0 && !playing ? <Earlier session={session} label={says.fromStart} whole /> : null;
  }
  if (refused || hasAgreed({ session, view })) return null;
  return (
    <section class="turn consent" aria-label={says.on}>
      <p>
        <strong>{says.ask}</strong>
        <small class="soft">{terms(view, door?.recordingKeepSeconds)}</small>
      </p>
      <div class="actions start">
        <Agree session={session} />
        <button type="button" class="plain" onClick={() => refusals.set({ [view.id]: true })}>
          {says.refuse}
        </button>
      </div>
    </section>
  );
}

/** terms says who can play the recording, that it may be published, and how long it is kept. keep is in seconds; older nodes do not report it. */
function terms({ recording, participants, host }: View, keep = 0): string {
  const says = text.recording;
  const owner = recording?.ownerName || participants[recording?.owner ?? host]?.name || text.roles.host;
  const [unit, length] = keep >= 86_400 ? (["day", 86_400] as const) : (["hour", 3600] as const);
  const time = new Intl.NumberFormat(language, { style: "unit", unit, unitDisplay: "long" }).format(Math.ceil(keep / length));
  const who = { link: says.termsLink, public: says.termsPublic, private: says.termsPrivate }[recording?.access ?? ("link" as const)];
  return [who({ owner }), keep > 0 ? says.termsKept({ time }) : ""].join(" ");
}
