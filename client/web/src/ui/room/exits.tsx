import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { assignment } from "../../client/core/interpretation.ts";
import { onStage } from "../../client/core/view.ts";
import { text } from "../../text/text.ts";
import { Handoff, isHandingOff } from "../host/handoff.tsx";
import { Confirmation, ConfirmFooter } from "../shared/footers.tsx";
import { useBusy, useStore } from "../shared/hooks.ts";
import { Steps, Stop } from "../shared/icons.tsx";
import { LimitedConsents } from "./recording.tsx";
import { stepDown } from "./step-down.ts";
import { Dialog } from "../shared/dialog.tsx";
import type { StatusProps } from "./sheets.ts";
import { actsFor } from "../shared/own-shows.ts";

/** Exits holds the actions that must not be triggered by accident: leaving the stage and, for the host, ending the room. */
export function Exits({ session, view, open }: StatusProps): JSX.Element | null {
  const { joined } = useStore(session.shown);
  const [busy, run] = useBusy();
  const [asking, setAsking] = useState(false);
  const act = (work: () => Promise<void>) => void run(work).then((done) => done && open(null));
  if (!joined && view.state !== "live") return null;
  const owner = view.standIn?.for;
  const reclaim = owner !== undefined && owner === session.me && (
    <button type="button" class="plain" disabled={busy} onClick={() => act(() => session.api.setRole(owner, "host"))}>
      {text.host.reclaim}
    </button>
  );
  if (!onStage(session.role)) return reclaim ? <div class="stack">{reclaim}</div> : null;
  if (session.role !== "host") {
    const interprets = assignment(view, session.me) !== "";
    const label = interprets ? text.interpretation.stop : text.room.stepDown;
    const loss = interprets ? text.interpretation.stopLead : session.role === "cohost" ? text.moderation.stepDownLead : ""; // a speaker can ask again
    const stop = () => act(() => stepDown(session));
    return (
      <div class="stack">
        {reclaim}
        <button type="button" class="plain" disabled={busy} onClick={loss === "" ? stop : () => setAsking(true)}>
          <Steps />
          {label}
        </button>
        {asking && loss !== "" && <Confirmation label={label} lead={loss} busy={busy} confirm={stop} cancel={() => setAsking(false)} />}
      </div>
    );
  }
  if (view.state !== "live") return null; // a scheduled room is cancelled, not ended
  return (
    <div class="stack">
      <button type="button" class="plain end-room" onClick={() => open({ is: "end" })}>
        <Stop />
        {text.room.end}
      </button>
    </div>
  );
}

/** EndSheet confirms the end of the room, and offers to send its listeners to another. */
export function EndSheet({ session, view, open }: StatusProps): JSX.Element {
  const [sending, setSending] = useState(isHandingOff(session));
  const [busy, run] = useBusy();
  const close = () => open(null);
  if (sending) return <Handoff session={session} room={view.id} close={close} />;
  const { recording, locked, visibility } = view;
  const undecided = recording && !recording.access && actsFor(session.me, recording.owner ?? view.host) && visibility !== "private";
  const withheld = locked || ((view.wasPublic === true || visibility !== "unlisted") && !recording?.shared);
  return (
    <Dialog title={text.room.endTitle} close={close}>
      <p>{text.room.endLead}</p>
      {undecided && <p class="soft">{withheld ? text.recording.afterEndPrivate : text.recording.afterEnd}</p>}
      <LimitedConsents view={view} />
      <button type="button" class="plain" onClick={() => setSending(true)}>
        {text.handoff.send}
      </button>
      <ConfirmFooter
        danger
        busy={busy}
        label={text.room.endConfirm}
        confirm={() => void run(() => session.api.end())}
        cancelLabel={text.room.keep}
        cancel={close}
      />
    </Dialog>
  );
}
