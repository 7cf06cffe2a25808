import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { onAir } from "../../client/core/channels.ts";
import { assignment } from "../../client/core/interpretation.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { localName } from "../../text/language-name.ts";
import { text } from "../../text/text.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useBusy } from "../shared/hooks.ts";
import { stepDown } from "./step-down.ts";

/** InterpreterBar shows an interpreter their invitation, or their channel and who is on air in it. */
export function InterpreterBar({ session, view }: { session: Session; view: View }): JSX.Element {
  const [busy, run] = useBusy();
  const [stopping, setStopping] = useState(false);
  const say = text.interpretation;
  const me = session.me ?? "";
  const tag = assignment(view, me);
  const language = localName(tag);
  const inviter = view.invitations[me]?.by;
  if (inviter !== undefined) return <p class="dock-words">{say.invitation({ name: view.participants[inviter]?.name ?? inviter, language })}</p>;

  const active = onAir(view, tag);
  const partner = active === me ? undefined : view.participants[active ?? ""];
  const takeOver = async () => {
    await session.openMicrophone();
    if (session.shown.value.microphone === "on") await session.setMuted(false);
  };
  const action = (label: string, work: () => Promise<void>) => (
    <button type="button" class="primary" disabled={busy} onClick={() => void run(work)}>
      {label}
    </button>
  );
  const live = view.state === "live";
  return (
    <>
      <div class="interpreter-bar" data-on-air={live && active === me}>
        <p role="status">
          <strong>{say.channel({ language })}</strong>{" "}
          {live && <span>{active === me ? say.youOnAir : partner ? say.partnerOnAir({ name: partner.name }) : say.nobody}</span>}
        </p>
        {!view.participants[me] ? action(say.start, () => session.api.request("")) : partner && action(say.takeOver, takeOver)}
        <button type="button" class="link" aria-haspopup="dialog" onClick={() => setStopping(true)}>
          {say.stop}
        </button>
      </div>
      {stopping && (
        <Dialog title={say.stop} close={() => setStopping(false)}>
          <p>{say.stopLead}</p>
          <Footer>
            <button type="button" class="plain" onClick={() => setStopping(false)}>
              {text.create.cancel}
            </button>
            {action(say.stop, () => stepDown(session))}
          </Footer>
        </Dialog>
      )}
    </>
  );
}
