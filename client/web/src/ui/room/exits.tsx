import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { assignment } from "../../client/core/interpretation.ts";
import { onStage } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { Handoff, isHandingOff } from "../host/handoff.tsx";
import { useBusy, useStore } from "../shared/hooks.ts";
import { Steps, Stop } from "../shared/icons.tsx";
import { stepDown } from "./step-down.ts";

/**
 * Exits holds the actions that must not be triggered by accident: leaving the stage and, for the host, ending the room.
 */
export function Exits({ session, close }: { session: Session; close: () => void }): JSX.Element | null {
  const { joined, view } = useStore(session.shown);
  const [ending, setEnding] = useState(isHandingOff(session));
  const [sending, setSending] = useState(false);
  const [busy, run] = useBusy();
  const act = (work: () => Promise<void>) => void run(work).then((done) => done && close());
  if (!joined) return null;
  const owner = view?.standIn?.for;
  const reclaim = owner !== undefined && owner === session.me && (
    <button type="button" class="plain" disabled={busy} onClick={() => act(() => session.api.setRole(owner, "host"))}>
      {text.host.reclaim}
    </button>
  );
  if (!onStage(session.role)) return reclaim ? <div class="stack">{reclaim}</div> : null;
  if (session.role !== "host") {
    return (
      <div class="stack">
        {reclaim}
        <button type="button" class="plain" disabled={busy} onClick={() => act(() => stepDown(session))}>
          <Steps />
          {assignment(view, session.me) ? text.interpretation.stop : text.room.stepDown}
        </button>
      </div>
    );
  }
  if (view?.state !== "live") return null; // a scheduled room is cancelled, not ended
  if (sending) return <Handoff session={session} room={view.id} close={close} />;
  if (!ending) {
    return (
      <div class="stack">
        <button type="button" class="plain danger-words" onClick={() => setEnding(true)}>
          <Stop />
          {text.room.end}
        </button>
      </div>
    );
  }
  const { recording, locked, visibility } = view;
  const sharesRecording = recording && !recording.access && (recording.owner ?? view.host) === session.me && !locked && visibility !== "private";
  return (
    <section class="danger-zone" aria-labelledby="ending">
      <h3 id="ending">{text.room.endTitle}</h3>
      <p class="soft">{text.room.endLead}</p>
      {sharesRecording && <p class="soft">{text.recording.afterEnd}</p>}
      <button type="button" class="plain" onClick={() => setSending(true)}>
        {text.handoff.send}
      </button>
      <div class="actions">
        <button type="button" class="plain" onClick={close}>
          {text.room.keep}
        </button>
        <button type="button" class="danger" disabled={busy} onClick={() => act(() => session.api.end())}>
          {text.room.endConfirm}
        </button>
      </div>
    </section>
  );
}
