import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import { bans, moderates, onStage } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { keepSettings, loadSettings } from "../../client/room/settings.ts";
import { text } from "../../text/text.ts";
import "../../style/menu.css";
import { AskSheet } from "./ask.tsx";
import { LanguageSheet } from "./audio-language.tsx";
import { BansSheet } from "../host/bans.tsx";
import { CaptionsSheet } from "../host/captions-setup.tsx";
import { ConnectionSheet } from "./connection.tsx";
import { changesOf, DetailsFields, draftOf } from "../host/details.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { Exits } from "./exits.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Flag, Lock, MicOff, Pencil, Stop } from "../shared/icons.tsx";
import { InterpretationSheet } from "../host/interpretation-setup.tsx";
import { LanguageChoice } from "../settings/language.tsx";
import { LeaveSheet } from "./leave.tsx";
import { Legal } from "../shared/legal.tsx";
import { Ban, Bars, Book, Globe, History, Link, Megaphone, People, Person, Record, Signal, Subtitles, Timer } from "../shared/menu-icons.tsx";
import { MicrophoneSettings } from "../settings/microphone-settings.tsx";
import type { Chosen } from "./person.tsx";
import { PersonSheet } from "./person.tsx";
import { PeopleSheet } from "./people.tsx";
import { PinForm } from "../host/pin-form.tsx";
import { Cancel, localTime, StartField } from "../host/schedule.tsx";
import { ProfileSheet } from "../settings/profile.tsx";
import { RecordSheet, TalkSheet } from "../host/moderation-log.tsx";
import { ReportSheet } from "./report.tsx";
import { ShareSheet } from "./share.tsx";
import { TurnsSheet } from "../host/turns-sheet.tsx";

// These parts load with the sheets, because chunks of their own would split the first load further.
export { LanguageButton } from "./audio-language.tsx";
export { InterpreterBar } from "./interpreter-bar.tsx";
export { Queue } from "../host/queue.tsx";

/** Which sheet lies over the room; one at a time. */
export type Sheet =
  | { is: "menu" | "people" | "rules" | "profile" | "pin" | "edit" | "turns" | "record" | "talk" | "share" | "microphone" | "ask" | "bans" | "host" | "connection" | "leave" | "captions" | "language" | "interpretation" }
  | { is: "person"; person: Chosen }
  | { is: "report"; person: Chosen | null };

/** Sheets shows the sheet that was asked for. */
export function Sheets({ session, view, sheet, open }: { session: Session; view: View; sheet: Sheet | null; open: (sheet: Sheet | null) => void }): JSX.Element | null {
  if (!sheet) return null;
  const close = () => open(null);
  switch (sheet.is) {
    case "menu":
      return <Menu session={session} view={view} open={open} />;
    case "people":
      return <PeopleSheet session={session} view={view} choose={(person) => open({ is: "person", person })} close={close} />;
    case "person":
      return <PersonSheet key={sheet.person.user} session={session} view={view} person={sheet.person} report={() => open({ is: "report", person: sheet.person })} close={close} />;
    case "report":
      return <ReportSheet session={session} person={sheet.person} close={close} />;
    case "rules":
      return (
        <Dialog title={text.room.rules} close={close}>
          <p class="about" dir="auto">
            {view.rules}
          </p>
        </Dialog>
      );
    case "profile":
      return <ProfileSheet close={close} />;
    case "pin":
      return <PinForm session={session} close={close} />;
    case "edit":
      return <Edit session={session} view={view} close={close} />;
    case "turns":
      return <TurnsSheet session={session} view={view} close={close} />;
    case "record":
      return <RecordSheet session={session} view={view} close={close} />;
    case "talk":
      return <TalkSheet view={view} close={close} />;
    case "bans":
      return <BansSheet session={session} view={view} close={close} />;
    case "captions":
      return <CaptionsSheet session={session} view={view} close={close} />;
    case "language":
      return <LanguageSheet session={session} view={view} open={open} />;
    case "interpretation":
      return <InterpretationSheet session={session} view={view} close={close} />;
    case "connection":
      return <ConnectionSheet session={session} close={close} />;
    case "leave":
      return <LeaveSheet session={session} view={view} close={close} />;
    case "host":
      return <NewHost close={close} />;
    case "microphone":
      return <MicrophoneSettings session={session} close={close} />;
    case "ask":
      return <AskSheet session={session} close={close} />;
    case "share":
      return <ShareSheet session={session} view={view} close={close} />;
  }
}

/** Item returns a menu button that opens a sheet. */
type Item = (icon: JSX.Element, label: string, sheet: Sheet) => JSX.Element;

/** Menu holds the less frequent actions. Those of hosts and co-hosts come first. */
function Menu({ session, view, open }: { session: Session; view: View; open: (sheet: Sheet | null) => void }): JSX.Element {
  const { joined } = useStore(session.shown);
  const close = () => open(null);
  const hosting = joined && moderates(session.role);
  const item: Item = (icon, label, sheet) => (
    <button type="button" class="plain" onClick={() => open(sheet)}>
      {icon}
      {label}
    </button>
  );
  return (
    <Dialog title={view.title} close={close}>
      {hosting && <Hosting session={session} view={view} open={open} item={item} />}
      {view.state === "scheduled" && moderates(session.role) && (
        <section class="stack" aria-labelledby="planned">
          <h3 id="planned">{text.host.title}</h3>
          {!hosting && item(<Pencil />, text.host.edit, { is: "edit" })}
          {!hosting && item(<Subtitles />, text.captions.setUp, { is: "captions" })}
          {!hosting && item(<Globe />, text.interpretation.title, { is: "interpretation" })}
          {session.role === "host" && <Cancel session={session} close={close} />}
        </section>
      )}
      <Exits session={session} close={close} />
      <div class="stack">
        {session.me !== undefined && item(<People />, text.people.title, { is: "people" })}
        {view.rules && item(<Book />, text.room.rules, { is: "rules" })}
        {joined && session.role === "speaker" && item(<Link />, text.pins.propose, { is: "pin" })}
        {onStage(session.role) && item(<Bars />, text.host.talk, { is: "talk" })}
        {session.me !== undefined && item(<Person />, text.profile.title, { is: "profile" })}
        {joined && item(<Signal />, text.connection.title, { is: "connection" })}
        {session.me !== undefined && session.role !== "host" && item(<Flag />, text.report.room, { is: "report", person: null })}
      </div>
      <SaveData session={session} />
      <LanguageChoice />
      <Legal />
    </Dialog>
  );
}

/** SaveData is the switch for the low-bitrate rendition. Speakers receive each other's original streams, so they have none. */
function SaveData({ session }: { session: Session }): JSX.Element | null {
  const { settings } = useStore(session.shown);
  if (onStage(session.role)) return null;
  const change = (saveData: boolean) => {
    keepSettings({ ...loadSettings(false), saveData });
    session.setSaveData(saveData);
  };
  return (
    <label class="check">
      <input type="checkbox" role="switch" checked={settings.saveData} onChange={(event) => change(event.currentTarget.checked)} />
      <span>
        {text.connection.saveData}
        <small class="soft">{text.connection.saveDataLead}</small>
      </span>
    </label>
  );
}

/** Hosting has the actions of hosts and co-hosts, in two columns so that "End room" stays in view on a phone. */
function Hosting(props: { session: Session; view: View; open: (sheet: Sheet | null) => void; item: Item }): JSX.Element {
  const { session, view, open, item } = props;
  const app = useApp();
  const { joined } = useStore(session.presence);
  const { door } = useStore(app.state);
  const [busy, run] = useBusy();
  const act = (icon: JSX.Element, label: string, work: () => Promise<void>, said = "") => (
    <button
      type="button"
      class="plain"
      disabled={busy}
      onClick={() =>
        void run(work).then((done) => {
          if (!done) return;
          open(null);
          if (said !== "") app.note(said);
        })
      }
    >
      {icon}
      {label}
    </button>
  );
  return (
    <section class="host-actions" aria-labelledby="hosting">
      <h3 id="hosting">{text.host.title}</h3>
      {act(<MicOff />, text.host.muteAll, () => session.api.muteAll(), text.host.mutedAll)}
      {view.recording?.on
        ? act(<Stop />, text.recording.stop, () => session.api.setRecorded(false))
        : session.role === "host" && door?.record && act(<Record />, text.recording.start, () => session.api.setRecorded(true))}
      {item(<Link />, text.pins.add, { is: "pin" })}
      {item(<Timer />, text.turns.title, { is: "turns" })}
      {act(<Lock />, view.locked ? text.host.unlock : text.host.lock, () => session.api.lock(!view.locked))}
      {item(<Pencil />, text.host.edit, { is: "edit" })}
      {item(<Subtitles />, text.captions.setUp, { is: "captions" })}
      {item(<Globe />, text.interpretation.title, { is: "interpretation" })}
      {item(<History />, text.host.record, { is: "record" })}
      {bans(view).length > 0 && item(<Ban />, text.host.bans, { is: "bans" })}
      {act(<Megaphone />, text.host.refresh, () => session.api.refresh())}
      {joined > 0 && <p class="soft fine">{text.host.joined({ n: joined })}</p>}
    </section>
  );
}

/** NewHost tells somebody what they have become: nobody asked them. */
function NewHost({ close }: { close: () => void }): JSX.Element {
  return (
    <Dialog title={text.host.youTitle} close={close}>
      <p>{text.host.youLead}</p>
      <p class="soft">{text.host.youPass({ action: text.person.handOver })}</p>
      <div class="actions">
        <button type="button" class="primary" onClick={close}>
          {text.mic.done}
        </button>
      </div>
    </Dialog>
  );
}

/** Edit changes what the room says of itself, and when it begins as long as it has not. */
function Edit({ session, view, close }: { session: Session; view: View; close: () => void }): JSX.Element {
  const [draft, setDraft] = useState(draftOf(view));
  const planned = view.state === "scheduled" && view.startsAt ? localTime(Date.parse(view.startsAt)) : "";
  const [at, setAt] = useState(planned);
  const [busy, run] = useBusy();
  const submit = (event: Event) => {
    event.preventDefault();
    const change = { ...changesOf(draft, view), ...(at === planned ? {} : { startsAt: new Date(at).toISOString() }) };
    if (Object.keys(change).length === 0) return close();
    void run(() => session.api.edit(change)).then((done) => done && close());
  };
  return (
    <Dialog title={text.host.edit} close={close}>
      <form class="form" onSubmit={submit}>
        {planned !== "" && <StartField value={at} change={setAt} />}
        <DetailsFields draft={draft} change={setDraft} open />
        <div class="actions">
          <button type="button" class="plain" onClick={close}>
            {text.create.cancel}
          </button>
          <button type="submit" class="primary" disabled={busy}>
            {text.create.save}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
