import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { View } from "../client/core/view.ts";
import { moderates, onStage } from "../client/core/view.ts";
import type { Session } from "../client/room/session.ts";
import { language, list, text } from "../text/text.ts";
import { Earlier } from "./earlier.tsx";
import { useApp, useBusy, useStore } from "./hooks.ts";
import { Withdraw } from "./withdraw.tsx";

/** Rooms in which the user has declined, so that they are not asked twice. */
const refused = new Set<string>();

/** Recorded shows that a room is being recorded, asks speakers for their consent, and lets them withdraw it, also after recording has stopped. */
export function Recorded({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const [busy, run] = useBusy();
  const [, draw] = useState(0);
  const { recording } = view;
  const { joined } = useStore(session.shown);
  const { seconds } = useStore(session.catchUp.state); // missed audio is offered elsewhere
  const { door } = useStore(useApp().state);
  const agreed = session.me !== undefined && recording?.agreed.includes(session.me);
  if (!recording || !(recording.on || agreed)) return null;
  const refuse = () => {
    refused.add(view.id);
    draw((n) => n + 1);
  };
  const says = text.recording;
  const speaks = onStage(session.role);
  const title = recording.on ? says.on : says.stopped;
  const missing = Object.entries(view.participants).flatMap(([user, { name }]) => (recording.agreed.includes(user) ? [] : [name || user]));
  return (
    <section class="turn recorded" aria-label={title}>
      <p>
        {recording.on && <span class="dot" aria-hidden="true" />}
        <strong>{title}</strong> {recording.on && (!speaks ? says.lead : agreed ? says.agreed : refused.has(view.id) ? says.refused : says.ask)}
        {speaks && !agreed && <small class="soft">{terms(view, door?.recordingKeepSeconds)}</small>}
        {recording.on && moderates(session.role) && missing.length > 0 && <small class="soft">{says.missing({ names: list(missing) })}</small>}
      </p>
      {recording.on && joined && !speaks && seconds === 0 && recording.access !== "private" && session.playsFiles && <Earlier session={session} label={says.fromStart} whole />}
      {agreed && (
        <div class="actions start">
          <Withdraw session={session} room={view.id} removed={refuse} />
        </div>
      )}
      {speaks && !agreed && (
        <div class="actions start">
          <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.agree(true))}>
            {says.agree}
          </button>
          {!refused.has(view.id) && (
            <button type="button" class="plain" disabled={busy} onClick={refuse}>
              {says.refuse}
            </button>
          )}
        </div>
      )}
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
