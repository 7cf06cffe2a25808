import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { App } from "../../app.ts";
import type { RoomDetails } from "../../client/core/api.ts";
import { isGuest } from "../../client/core/api.ts";
import { Problem } from "../../client/core/problem.ts";
import { nextHour, suggestedStart } from "../../client/core/repeat.ts";
import type { RepeatRule, View } from "../../client/core/view.ts";
import { openBackstage } from "../../client/room/backstage.ts";
import { keepInvitation } from "../../client/room/invitations.ts";
import { nodeFor } from "../../client/room/kept.ts";
import { hasStorage } from "../../client/room/storage.ts";
import { language, text } from "../../text/text.ts";
import { CheckField } from "../shared/check-field.tsx";
import { freshKey, VisibilityField } from "./admission.tsx";
import type { Draft } from "./details.tsx";
import { blank, DetailsFields, detailsOf, draftOf } from "./details.tsx";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Legal } from "../shared/legal.tsx";
import { NameField } from "../shared/name.tsx";
import { LinkExpiry } from "./link-expiry.tsx";
import { localTime, ownTimeZone, RepeatField, StartField } from "./schedule.tsx";
import { RegionsField, useRegions } from "./regions.tsx";
import { useOwnShows } from "../shared/own-shows.ts";

/** copied returns the settings of an earlier room that the form does not show, combined with those that it does. */
function copied(previous: View, details: RoomDetails): RoomDetails {
  return details.mode === previous.mode ? { ...details, askers: previous.askers ?? [], policy: { ...previous.policy, ...details.policy } } : details;
}

/** blankForm returns the fields of the form before the user changes them. */
function blankForm({ clock, lastName }: App, previous: View | undefined, show: string) {
  return {
    show,
    name: lastName,
    draft: previous ? draftOf(previous) : ({ ...blank, language } as Draft),
    later: previous !== undefined,
    soundCheck: false,
    at: localTime(previous ? suggestedStart(Date.parse(previous.startsAt ?? previous.startedAt ?? ""), clock.now) : nextHour(clock.now)),
    rule: "" as RepeatRule | "",
    within: (previous?.regions ?? null) as string[] | null,
    visibility: previous?.visibility,
  };
}

/** Create is the form that starts or schedules a room and then opens it. If previous is set, the form is prefilled from that room. show preselects a show. */
export function Create({ close, previous, show = previous?.show ?? "" }: { close: () => void; previous?: View; show?: string }): JSX.Element {
  const app = useApp();
  const [form, change, discard] = useDraft(`room ${previous?.id} ${show}`, () => blankForm(app, previous, show));
  const shows = useOwnShows(true);
  const { name, draft, later, soundCheck, at, rule, within } = form;
  const checks = soundCheck && !later; // the room is scheduled for now, and its backstage is opened
  const timeZone = ownTimeZone();
  const regions = useRegions();
  const usual = useStore(app.state).door?.visibility;
  const visibility = form.visibility ?? usual;
  const forgets = useStore(app.state, ({ identity, door }) => (identity ? isGuest(identity.user) : door?.guests !== false)) && !hasStorage();
  const [busy, run] = useBusy();
  const [unavailable, setUnavailable] = useState(false);

  const submit = (event: Event) => {
    event.preventDefault();
    void run(async () => {
      await app.identify(name);
      const schedule = later ? { startsAt: new Date(at).toISOString(), ...(rule !== "" && { repeat: { rule, timeZone } }) } : checks ? { startsAt: new Date(app.clock.now).toISOString() } : {};
      const details = previous ? copied(previous, detailsOf(draft)) : detailsOf(draft);
      if (regions && within) app.route.move([nodeFor(regions, within)]);
      const key = visibility === "private" ? freshKey() : "";
      const admitted = previous?.admission && { members: previous.admission.members, signedIn: previous.admission.signedIn };
      const admission = { ...(visibility !== usual && visibility && { visibility }), ...(key !== "" && { admission: { ...admitted, key } }) };
      const room = await app.api.createRoom({ ...details, ...(form.show && { show: form.show }), ...schedule, ...admission, ...(within ? { regions: within } : {}) }).catch((error: unknown) => {
        if (!(error instanceof Problem) || !["log-unavailable", "outcome-unknown"].includes(error.slug)) throw error;
      });
      setUnavailable(!room); // this stays in the form, because the outage outlasts a note
      if (!room) return;
      for (const id of [room.id, room.series]) if (id && key !== "") keepInvitation(id, key);
      if (checks) await app.attempt(() => openBackstage(app.api.of(room.id))); // after a failure, the room's page offers it again
      if (!later && !checks) app.started = room.id;
      discard();
      app.go(`/r/${room.id}`, later ? null : room.id);
    });
  };

  const cancel = () => {
    discard();
    close();
  };
  const buttons = (
    <>
      {unavailable && <p role="alert">{text.create.unavailable}</p>}
      <button type="button" class="plain" onClick={cancel}>
        {text.create.cancel}
      </button>
      <button type="submit" form="create" class="primary" disabled={busy}>
        {later ? text.create.schedule : checks ? text.backstage.join : text.create.submit}
      </button>
    </>
  );

  return (
    <Dialog title={previous ? text.schedule.scheduleNext : text.create.title} close={close}>
      <form id="create" class="form" onSubmit={submit}>
        <p class="soft">{text.create.lead}</p>
        <LinkExpiry startsAt={later ? at : undefined} />
        <DetailsFields draft={draft} change={(draft) => change({ draft })} open={false}>
          {regions && <RegionsField regions={regions} chosen={within} choose={(within) => change({ within })} />}
        </DetailsFields>
        <NameField value={name} change={(name) => change({ name })} />
        {(shows.length > 0 || form.show !== "") && (
          <label class="field">
            <span>{text.shows.show}</span>
            <select value={form.show} onChange={(event) => change({ show: event.currentTarget.value })}>
              <option value="">{text.shows.noShow}</option>
              {shows.map((each) => (
                <option key={each.user} value={each.user} translate={false}>
                  {each.name}
                </option>
              ))}
            </select>
          </label>
        )}
        {visibility && <VisibilityField value={visibility} change={(visibility) => change({ visibility })} />}
        <fieldset class="choice row">
          <legend>{text.create.begins}</legend>
          <CheckField kind="radio" label={text.create.now} name="begins" checked={!later} change={() => change({ later: false })} />
          <CheckField kind="radio" label={text.create.later} name="begins" checked={later} change={() => change({ later: true })} />
        </fieldset>
        {!later && (
          <CheckField label={text.backstage.first} checked={soundCheck} change={(on) => change({ soundCheck: on })} />
        )}
        {later && <StartField value={at} change={(at) => change({ at })} />}
        {later && <RepeatField value={rule} change={(rule) => change({ rule })} start={at} timeZone={timeZone} />}
        {later && forgets && (
          <p class="held" role="alert">
            {text.create.noStorage}
          </p>
        )}
        <Legal />
      </form>
      <Footer>{buttons}</Footer>
    </Dialog>
  );
}
