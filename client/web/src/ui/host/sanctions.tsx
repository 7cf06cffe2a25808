import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { segment } from "../../client/core/calls.ts";
import { isGuest } from "../../client/core/api.ts";
import { isPrivate } from "../../client/core/place.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import type { Chosen } from "../room/sheets.ts";
import { CheckField } from "../shared/check-field.tsx";
import { useDraft } from "../shared/draft.ts";
import { ConfirmFooter } from "../shared/footers.tsx";
import { useBusy } from "../shared/hooks.ts";
import { Lock, Mic } from "../shared/icons.tsx";
import { lastingRole } from "../shared/ownership.ts";

/** The longest reason that the API accepts. */
export const reasonMax = 280;

interface Props {
  session: Session;
  person: Chosen;
  close: () => void;
}

/** Silence mutes a speaker until a moderator lifts it. The button does not change while it is shown, in case another moderator is faster. */
export function Silence({ session, person, close, silenced }: Props & { silenced: boolean }): JSX.Element {
  const [lifts] = useState(silenced);
  const [busy, run] = useBusy();
  const send = () => session.api.send(lifts ? "DELETE" : "PUT", `/participants/${segment(person.user)}/silence`);
  return (
    <div class="silence">
      <button type="button" class="plain" disabled={busy} onClick={() => void run(send).then((done) => done && close())}>
        {lifts ? <Mic /> : <Lock />}
        {lifts ? text.moderation.release : text.moderation.silence}
      </button>
      {!lifts && <p class="soft fine">{text.moderation.silenceLead}</p>}
    </div>
  );
}

/** Removal confirms a removal or a ban. Unless bans is set, the ban is optional. */
export function Removal({ session, person, close, bans }: Props & { bans: boolean }): JSX.Element {
  const [checked, check] = useState(false);
  const [everywhere, setEverywhere] = useState(false);
  const [{ reason }, change, discard] = useDraft(`removal ${session.shown.value.view?.id} ${person.user}`, () => ({ reason: "" }));
  const finish = () => {
    discard();
    close();
  };
  const [busy, run] = useBusy();
  const ban = bans || checked;
  const send = () => session.api.remove(person, { ban, everywhere: ban && everywhere, reason: reason.trim() });
  return (
    <div class="form">
      <label class="field">
        <span>{text.person.reason}</span>
        <input name="reason" dir="auto" maxLength={reasonMax} value={reason} onInput={(event) => change({ reason: event.currentTarget.value })} />
      </label>
      {!bans && <CheckField label={text.person.ban} checked={checked} change={check} />}
      {ban && isGuest(person.user) && !isPrivate(session.shown.value.view?.id ?? "") && <p class="soft fine">{text.person.banGuests}</p>}
      {ban && lastingRole(session) === "host" && <CheckField label={text.person.everywhere} checked={everywhere} change={setEverywhere} />}
      <ConfirmFooter
        danger
        busy={busy}
        label={ban ? text.moderation.banSure({ name: person.name }) : text.person.removeSure({ name: person.name })}
        confirm={() => void run(send).then((done) => done && finish())}
        cancelLabel={text.room.keep}
        cancel={finish}
      />
    </div>
  );
}
