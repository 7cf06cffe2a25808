import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { occurrencesUntil, repeatRules } from "../../client/core/repeat.ts";
import type { RepeatRule, View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { day, list, locale, text } from "../../text/text.ts";
import type { StatusProps } from "../room/sheets.ts";
import { CalendarLink } from "../shared/calendar.tsx";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { RemindButton } from "../shared/follow.tsx";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Cross } from "../shared/icons.tsx";
import { Timer } from "../shared/menu-icons.tsx";
import { MenuItem } from "../shared/menu-item.tsx";
import { Options } from "../shared/options.tsx";
import { actsFor } from "../shared/own-shows.ts";

/** How far ahead a room can be scheduled. Nodes allow two years. */
const leadMaxMs = 729 * 86_400_000;

/** StartField edits a room's start time in the user's time zone. */
export function StartField({ value, change }: { value: string; change: (value: string) => void }): JSX.Element {
  const { clock } = useApp();
  const [initial] = useState(value); // an overdue room can be edited without moving it
  const now = localTime(clock.now);
  const range = value !== "" && value === initial ? {} : { min: now, max: localTime(clock.now + leadMaxMs) };
  return (
    <label class="field">
      <span>{text.create.when}</span>
      <input type="datetime-local" required {...range} value={value} onInput={(event) => change(event.currentTarget.value)} />
      {/* A browser that hides its zone reports UTC. The current time makes that obvious. */}
      <small class="soft">
        {text.schedule.inZone({ zone: ownTimeZone().replaceAll("_", " "), time: new Intl.DateTimeFormat(locale, { timeStyle: "short" }).format(clock.now) })}
      </small>
    </label>
  );
}

/** localTime formats a timestamp for StartField: local time without a zone suffix. */
export function localTime(moment: number): string {
  return new Date(moment - new Date(moment).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** ownTimeZone returns the IANA name of the browser's time zone. */
export function ownTimeZone(): string {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  return /^[A-Z]/.test(timeZone ?? "") && timeZone !== "Etc/Unknown" ? timeZone : "UTC";
}

/** RepeatField chooses how often a room repeats. The value "" means that it does not. start is the value of the StartField. */
export function RepeatField(props: { value: RepeatRule | ""; change: (value: RepeatRule | "") => void; start: string; timeZone: string }): JSX.Element {
  const { value, change, start, timeZone } = props;
  return (
    <label class="field">
      <span>{text.schedule.repeat}</span>
      <select name="repeat" value={value} onChange={(event) => change(event.currentTarget.value as RepeatRule | "")}>
        <option value="">{text.schedule.never}</option>
        <Options values={repeatRules} label={(rule) => text.schedule[rule]} />
      </select>
      {value !== "" && (
        <small class="soft">
          {text.schedule.zone({ zone: timeZone.replaceAll("_", " ") })} {value === "monthly" && new Date(start).getDate() > 28 && text.schedule.shortMonths}
        </small>
      )}
    </label>
  );
}

/** skippedBy returns the start times of the later rooms that a series loses if its room moves to the value of a StartField. */
export function skippedBy({ repeat, startsAt }: View, at: string, now: number): number[] {
  if (!repeat) return [];
  const starts = occurrencesUntil(repeat, Math.min(Date.parse(at), now + leadMaxMs)).map(({ start }) => start);
  return starts.filter((start) => start > Math.max(now, Date.parse(startsAt ?? "")));
}

/** SkipField names the rooms that a move would skip. Its form cannot be submitted until the host has agreed. */
export function SkipField({ starts }: { starts: number[] }): JSX.Element | null {
  if (starts.length === 0) return null;
  const days = starts.map((start) => day(new Date(start).toISOString()));
  return (
    <CheckField
      key={starts.length}
      label={text.schedule.skipLater}
      lead={days.length > 3 ? `${days[0]} – ${days.at(-1)}` : list(days)}
      name="skip-later"
      required
    />
  );
}

/** ScheduleSheet moves a scheduled room, and starts, changes or stops its series. */
export function ScheduleSheet({ session, view, close }: { session: Session; view: View; close: () => void }): JSX.Element {
  const { repeat } = view;
  const planned = localTime(Date.parse(view.startsAt ?? ""));
  const [at, setAt] = useState(planned);
  const [rule, setRule] = useState<RepeatRule | "">(repeat?.rule ?? "");
  const [all, setAll] = useState(false);
  const [busy, run] = useBusy();
  const timeZone = repeat?.timeZone ?? ownTimeZone();
  const owns = !repeat || actsFor(session.me, repeat.host);
  const skipped = skippedBy(view, at, useApp().clock.now);
  const restarts = rule !== (repeat?.rule ?? "") || all; // the earlier schedule ends anyway
  const save = async () => {
    if (at !== planned) await session.api.edit({ startsAt: new Date(at).toISOString(), ...(skipped.length > 0 && { skipLater: true }) });
    if (restarts) await session.api.repeat(rule === "" ? undefined : { rule, timeZone });
    close();
  };
  const submit = (event: Event) => {
    event.preventDefault();
    void run(save);
  };
  return (
    <Dialog title={text.schedule.change} close={close}>
      <form id="schedule-form" class="form" onSubmit={submit}>
        <StartField value={at} change={setAt} />
        {owns && <RepeatField value={rule} change={setRule} start={at} timeZone={timeZone} />}
        {owns && rule === repeat?.rule && at !== planned && (
          <fieldset class="choice">
            <legend>{text.schedule.scope}</legend>
            {[false, true].map((value) => (
              <CheckField
                key={value}
                kind="radio"
                label={value ? text.schedule.allLater : text.schedule.onlyThis}
                name="scope"
                checked={all === value}
                change={() => setAll(value)}
              />
            ))}
          </fieldset>
        )}
        {!restarts && <SkipField starts={skipped} />}
        {repeat && rule === "" && <p class="soft">{text.schedule.last}</p>}
        <SubmitFooter form="schedule-form" busy={busy} cancel={close} label={text.create.save} />
      </form>
    </Dialog>
  );
}

/** Planning is the group in the menu with which the host moves, remembers or cancels a scheduled room. */
export function Planning({ session, view, open }: StatusProps): JSX.Element {
  return (
    <div class="stack">
      <MenuItem icon={<Timer />} label={text.schedule.change} onClick={() => open({ is: "schedule" })} />
      <CalendarLink room={view} />
      <RemindButton room={view.id} hosting />
      <Cancel session={session} close={() => open(null)} />
    </div>
  );
}

/** Cancel cancels a scheduled room after one confirmation. */
function Cancel({ session, close }: { session: Session; close: () => void }): JSX.Element {
  const [sure, setSure] = useState(false);
  return sure ? (
    <CancelChoices session={session} close={close} />
  ) : (
    <MenuItem icon={<Cross />} label={session.shown.value.view?.repeat ? text.schedule.skip : text.host.cancel} onClick={() => setSure(true)} />
  );
}

/** CancelChoices confirms a cancellation. For a recurring room, it offers to skip this occurrence or to end the series too. */
function CancelChoices({ session, close }: { session: Session; close: () => void }): JSX.Element {
  const repeat = useStore(session.shown).view?.repeat;
  const [busy, run] = useBusy();
  const cancel = (series: boolean) =>
    void run(async () => {
      if (series) await session.api.repeat(undefined); // first, or cancelling would create the next occurrence
      await session.api.end();
      close();
    });
  return (
    <>
      {repeat && <p class="soft">{text.schedule.skipLead}</p>}
      <Footer>
        <button type="button" class="danger" disabled={busy} onClick={() => cancel(false)}>
          {repeat ? text.schedule.skipSure : text.host.cancelSure}
        </button>
        {actsFor(session.me, repeat?.host) && (
          <button type="button" class="plain danger-words" disabled={busy} onClick={() => cancel(true)}>
            {text.schedule.cancelAll}
          </button>
        )}
      </Footer>
    </>
  );
}
