import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Session } from "../client/room/session.ts";
import { text } from "../text/text.ts";
import { useApp, useBusy } from "./hooks.ts";

/** StartField edits a room's start time in the user's time zone. */
export function StartField({ value, change }: { value: string; change: (value: string) => void }): JSX.Element {
  const { clock } = useApp();
  return (
    <label class="field">
      <span>{text.create.when}</span>
      <input type="datetime-local" required min={localTime(clock.now)} value={value} onInput={(event) => change(event.currentTarget.value)} />
    </label>
  );
}

/** localTime formats a timestamp for StartField: local time without a zone suffix. */
export function localTime(moment: number): string {
  return new Date(moment - new Date(moment).getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}

/** Cancel cancels a scheduled room after one confirmation. */
export function Cancel({ session, close }: { session: Session; close: () => void }): JSX.Element {
  const [sure, setSure] = useState(false);
  const [busy, run] = useBusy();
  return sure ? (
    <button type="button" class="danger" disabled={busy} onClick={() => void run(() => session.api.end()).then((done) => done && close())}>
      {text.host.cancelSure}
    </button>
  ) : (
    <button type="button" class="plain" onClick={() => setSure(true)}>
      {text.host.cancel}
    </button>
  );
}
