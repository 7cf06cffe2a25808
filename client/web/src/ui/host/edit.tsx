import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { TitleScope } from "../../client/core/title-scope.ts";
import { titleScopes } from "../../client/core/title-scope.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";
import { changesOf, DetailsFields, draftOf } from "./details.tsx";
import { localTime, SkipField, skippedBy, StartField } from "./schedule.tsx";
import { actsFor } from "../shared/own-shows.ts";

/** EditSheet changes the room's details, and the start time of a scheduled room. Unless it is expanded, it shows only the title at first. */
export function EditSheet({ session, view, expanded, close }: { session: Session; view: View; expanded: boolean; close: () => void }): JSX.Element {
  const [opened] = useState(view); // saving must not undo what another host has changed meanwhile
  const planned = opened.startsAt ? localTime(Date.parse(opened.startsAt)) : "";
  const [draft, edit, discard] = useDraft(`edit ${view.id}`, () => ({ ...draftOf(opened), at: planned, chosen: null as TitleScope | null }));
  const { at, chosen } = draft;
  const finish = () => {
    discard();
    close();
  };
  const [busy, run] = useBusy();
  const scheduled = view.state === "scheduled";
  const change = changesOf(draft, opened);
  const scopes = change.title === undefined ? [] : titleScopes(view, (owner) => actsFor(session.me, owner));
  const scope = scopes.find((each) => each === chosen) ?? scopes[0];
  if (scope && scope !== "series") change.titleScope = scope;
  const skipped = skippedBy(view, at, useApp().clock.now);
  const submit = (event: Event) => {
    event.preventDefault();
    if (scheduled && at !== planned) change.startsAt = new Date(at).toISOString();
    if (Object.keys(change).length === 0) return finish();
    void run(() => session.api.edit(skipped.length > 0 ? { ...change, skipLater: true } : change)).then((done) => done && finish());
  };
  const labels = { chapter: text.schedule.newChapter, room: view.repeat ? text.schedule.onlyThis : text.schedule.wholeRoom, series: text.schedule.allLater };
  const scopeField = scope && (
    <fieldset class="choice">
      <legend>{text.schedule.titleScope}</legend>
      {scopes.map((each) => (
        <CheckField key={each} kind="radio" label={labels[each]} name="title-scope" checked={each === scope} change={() => edit({ chosen: each })} />
      ))}
    </fieldset>
  );
  return (
    <Dialog title={text.host.edit} close={close}>
      <form id="edit-form" class="form" onSubmit={submit}>
        {scheduled && <StartField value={at} change={(at) => edit({ at })} />}
        <SkipField starts={skipped} />
        <DetailsFields draft={draft} change={edit} belowTitle={scopeField} open={expanded} />
        <SubmitFooter form="edit-form" busy={busy} cancel={finish} label={text.create.save} />
      </form>
    </Dialog>
  );
}
