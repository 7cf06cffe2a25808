import type { ComponentChildren, JSX } from "preact";
import { useEffect } from "preact/hooks";
import { mayAsk, moderates, onStage, place } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { keepSettings, loadSettings } from "../../client/room/settings.ts";
import { text } from "../../text/text.ts";
import "../../style/menu.css";
import { CheckField } from "../shared/check-field.tsx";
import { AskSheet } from "./ask.tsx";
import { LanguageSheet } from "./audio-language.tsx";
import { BansSheet } from "../host/bans.tsx";
import { CaptionsSheet } from "../host/captions-setup.tsx";
import { EditSheet } from "../host/edit.tsx";
import { Dialog, Footer, GoBack } from "../shared/dialog.tsx";
import { EndSheet, Exits } from "./exits.tsx";
import { useApp, useLater, useStore } from "../shared/hooks.ts";
import { Flag, Hand, Pencil } from "../shared/icons.tsx";
import { InterpretationSheet } from "../host/interpretation-setup.tsx";
import { LanguageChoice } from "../settings/language.tsx";
import { identifiable } from "./identifiable.ts";
import { LeaveSheet, LobbySheet } from "./leave.tsx";
import { Legal } from "../shared/legal.tsx";
import { Bars, Book, Globe, Link, People, Person, Question, Subtitles } from "../shared/menu-icons.tsx";
import type { Sheet, StatusProps } from "./sheets.ts";
import { PersonSheet } from "./person.tsx";
import { PeopleSheet } from "./people.tsx";
import { PinForm } from "../host/pin-form.tsx";
import { Planning, ScheduleSheet } from "../host/schedule.tsx";
import { ProfileSheet } from "../settings/profile.tsx";
import { RecordSheet, TalkSheet } from "../host/moderation-log.tsx";
import { ReportSheet } from "./report.tsx";
import { ShareSheet } from "./share.tsx";
import { CantHearSheet } from "./cant-hear.tsx";
import { CatchUpSetting } from "../settings/catch-up-setting.tsx";
import { OtherBrowser } from "./other-browser.tsx";
import { TurnsSheet } from "../host/turns-sheet.tsx";
import { HostMenu, Moderation, RoomSettings } from "../host/menu.tsx";
import { MenuItem, MoreOptions } from "../shared/menu-item.tsx";
import { QuestionSheets } from "../questions/entry.tsx";
import { acceptsQuestions, offersQuestions } from "../questions/offer.ts";
import { BotsSheet } from "./bots.tsx";
import { RecordingSheet } from "./recording.tsx";
import type { SpeakerSheetProps } from "./speaker-tools.tsx";

// These parts load with the sheets, because chunks of their own would split the first load further.
export { SpeakerAdvice } from "./speaker-advice.tsx";
export { LoudAlert, RaidNotice, ToQueue } from "../host/alerts.tsx";
export { HearingWarning } from "./hearing.tsx";
export { InterpreterBar } from "./interpreter-bar.tsx";
export { Declines } from "../host/declines.tsx";
export { InLine } from "../host/in-line.tsx";
export { Invite } from "../host/invite.tsx";
export { BrowserOffer } from "./other-browser.tsx";
export { Queue } from "../host/queue.tsx";

/** applies reports whether the reason for a sheet still holds. */
function applies({ is }: Sheet, { session, view }: Omit<StatusProps, "open">): boolean {
  if (["host", "leave", "end"].includes(is)) return session.role === "host";
  if (["room-settings", "moderation", "edit", "title", "turns", "record", "bans", "captions", "interpretation", "poll"].includes(is)) return moderates(session.role);
  if (["pin", "play", "lobby"].includes(is)) return onStage(session.role);
  return is === "locked" ? view.locked === true : is === "raid" ? view.raid !== undefined : true;
}

/** Sheets shows the sheet that was asked for, as long as it applies. One that was opened from another has a button that leads back. */
export function Sheets({ session, view, sheet, open }: StatusProps & { sheet: Sheet | null }): JSX.Element | null {
  const outdated = sheet !== null && !applies(sheet, { session, view });
  useEffect(() => void (outdated && open(null)), [outdated]);
  if (!sheet || outdated) return null;
  const { from } = sheet;
  return (
    <GoBack.Provider value={from && (() => open(from))}>
      <Content key={sheet.is} session={session} view={view} sheet={sheet} open={(next) => open(next && { ...next, from: sheet })} />
    </GoBack.Provider>
  );
}

function Content({ session, view, sheet, open }: StatusProps & { sheet: Sheet }): JSX.Element {
  const close = () => open(null);
  const props = { session, view, open };
  const titled = (title: string, content: ComponentChildren) => (
    <Dialog title={title} close={close}>
      {content}
    </Dialog>
  );
  switch (sheet.is) {
    case "menu":
      return <Menu session={session} view={view} open={open} />;
    case "room-settings":
      return titled(text.host.settings, <RoomSettings {...props} />);
    case "moderation":
      return titled(text.host.moderation, <Moderation {...props} />);
    case "own-settings":
      return titled(text.host.own, <OwnSettings {...props} />);
    case "recording":
      return <RecordingSheet session={session} view={view} close={close} />;
    case "questions":
    case "poll":
      return <QuestionSheets is={sheet.is} {...props} />;
    case "cant-hear":
      return <CantHearSheet {...props} />;
    case "bots":
      return <BotsSheet {...props} />;
    case "recognizer":
      return titled(text.captions.automatic, <p>{`${text.captions.automaticLead} ${text.captions.machineLead}`}</p>);
    case "locked":
      return titled(text.room.locked, <p>{text.room.lockedLead}</p>);
    case "raid":
      return titled(text.moderation.raidChip, <p>{text.moderation.raidLead}</p>);
    case "mode":
      return titled(text.modes[view.mode as keyof typeof text.modes], <p>{`${text.create.requests}: ${text.requests[view.policy?.requests ?? "everyone"]}`}</p>);
    case "people":
      return <PeopleSheet session={session} view={view} choose={(person) => open({ is: "person", person })} close={close} />;
    case "person":
      return <PersonSheet key={sheet.person.user} session={session} view={view} person={sheet.person} report={() => open({ is: "report", person: sheet.person })} close={close} />;
    case "report":
      return <ReportSheet session={session} person={sheet.person} close={close} />;
    case "rules":
      return titled(
        text.room.rules,
        <p class="about" dir="auto">
          {view.rules}
        </p>,
      );
    case "profile":
      return <ProfileSheet fixed={onStage(session.role) || place(view, session.me) > 0} close={close} />;
    case "pin":
      return <PinForm session={session} close={close} />;
    case "edit":
    case "title":
      return <EditSheet session={session} view={view} expanded={sheet.is === "edit"} close={close} />;
    case "schedule":
      return <ScheduleSheet session={session} view={view} close={close} />;
    case "turns":
      return <TurnsSheet session={session} view={view} close={close} />;
    case "record":
      return <RecordSheet session={session} view={view} close={close} />;
    case "talk":
      return <TalkSheet view={view} close={close} />;
    case "bans":
      return <BansSheet session={session} view={view} report={(person) => open({ is: "report", person })} close={close} />;
    case "captions":
      return <CaptionsSheet session={session} view={view} close={close} />;
    case "language":
      return <LanguageSheet session={session} view={view} open={open} />;
    case "interpretation":
      return <InterpretationSheet session={session} view={view} close={close} />;
    case "leave":
      return <LeaveSheet {...props} />;
    case "lobby":
      return <LobbySheet close={close} />;
    case "end":
      return <EndSheet {...props} />;
    case "host":
      return <NewHost standsIn={view.standIn !== undefined} close={close} />;
    case "microphone":
    case "sound-check":
    case "play":
      return <SpeakerSheet is={sheet.is} {...props} />;
    case "other-browser":
      return titled(
        text.browser.title,
        <>
          <OtherBrowser view={view} listening={sheet.listening === true} />
          {!sheet.listening && acceptsQuestions(view) && <MenuItem icon={<Question />} label={text.questions.ask} onClick={() => open({ is: "questions" })} />}
        </>,
      );
    case "ask":
      return <AskSheet {...props} />;
    case "share":
      return <ShareSheet session={session} view={view} close={close} />;
  }
}

/** SpeakerSheet loads a sheet that listeners do not need. */
function SpeakerSheet(props: SpeakerSheetProps): JSX.Element | null {
  const part = useLater(true, () => import("./speaker-tools.tsx"));
  return part && <part.SpeakerSheet {...props} />;
}

/** Menu holds the less frequent actions. */
function Menu(props: StatusProps): JSX.Element {
  const { session, view, open } = props;
  const app = useApp();
  const joined = useStore(session.shown, (state) => state.joined);
  const close = () => open(null);
  if ((joined || view.state === "live") && moderates(session.role)) {
    return (
      <Dialog title={view.title} close={close}>
        <HostMenu {...props} />
      </Dialog>
    );
  }
  const item = (icon: JSX.Element, label: string, sheet: Sheet) => <MenuItem icon={icon} label={label} onClick={() => open(sheet)} />;
  const asks = joined && view.state === "live" && !onStage(session.role) && mayAsk(view, session.me) && place(view, session.me) === 0;
  const known = identifiable(session);
  const openProfile = async () => {
    if (session.me === undefined) await app.identify(app.lastName);
    open({ is: "profile" });
  };
  const plans = view.state === "scheduled" && moderates(session.role);
  const usual = (
    <>
      <div class="stack">
        {asks && item(<Hand />, text.room.askWithNote, { is: "ask" })}
        {!onStage(session.role) && offersQuestions(view) && item(<Question />, text.questions.ask, { is: "questions" })}
        {joined && session.role === "speaker" && item(<Link />, text.pins.propose, { is: "pin" })}
        {joined && item(<Question />, text.help.title, { is: "cant-hear" })}
        {known && item(<People />, text.people.title, { is: "people" })}
        {known && session.role !== "host" && item(<Flag />, text.report.room, { is: "report", person: null })}
      </div>
      <SaveData session={session} />
      <LanguageChoice />
    </>
  );
  return (
    <Dialog title={view.title} close={close}>
      {plans && (
        <div class="stack">
          {item(<Pencil />, text.host.edit, { is: "edit" })}
          {item(<Question />, text.questions.setUp, { is: "questions" })}
        </div>
      )}
      {plans && session.role === "host" && <Planning {...props} />}
      <Exits {...props} />
      {!plans && usual}
      <MoreOptions>
        <div class="stack">
          {plans && item(<Subtitles />, text.captions.setUp, { is: "captions" })}
          {plans && item(<Globe />, text.interpretation.title, { is: "interpretation" })}
          {view.rules && item(<Book />, text.room.rules, { is: "rules" })}
          {view.state === "live" && onStage(session.role) && item(<Bars />, text.host.talk, { is: "talk" })}
          {known && <MenuItem icon={<Person />} label={text.profile.title} onClick={() => void app.attempt(openProfile)} />}
        </div>
        {plans && usual}
        <CatchUpSetting session={session} />
      </MoreOptions>
      <Legal />
    </Dialog>
  );
}

/** OwnSettings is the group of a moderator's menu that concerns only this user. */
function OwnSettings({ session, open }: StatusProps): JSX.Element {
  const joined = useStore(session.shown, (state) => state.joined);
  const known = session.me !== undefined;
  return (
    <>
      <div class="stack">
        {joined && <MenuItem icon={<Question />} label={text.help.title} onClick={() => open({ is: "cant-hear" })} />}
        {known && <MenuItem icon={<Person />} label={text.profile.title} onClick={() => open({ is: "profile" })} />}
        {known && session.role !== "host" && <MenuItem icon={<Flag />} label={text.report.room} onClick={() => open({ is: "report", person: null })} />}
      </div>
      <CatchUpSetting session={session} />
      <LanguageChoice />
      <Legal />
    </>
  );
}

/** SaveData is the switch for the low-bitrate rendition. Speakers receive each other's original streams, so they have none. */
function SaveData({ session }: { session: Session }): JSX.Element | null {
  const { settings, delayed } = useStore(session.shown);
  if (onStage(session.role)) return null;
  const change = (saveData: boolean) => {
    keepSettings({ ...loadSettings(false), saveData });
    session.setSaveData(saveData);
  };
  const lead = delayed ? text.connection.saveDataDelayed : text.connection.saveDataLead;
  return <CheckField kind="switch" label={text.connection.saveData} lead={lead} checked={settings.saveData} change={change} />;
}

/** NewHost tells somebody what they have become: nobody asked them. */
function NewHost({ standsIn, close }: { standsIn: boolean; close: () => void }): JSX.Element {
  return (
    <Dialog title={text.host.youTitle} close={close}>
      <p>{text.host.youLead}</p>
      {standsIn && <p>{text.host.youStandIn}</p>}
      <p class="soft">{text.host.youPass({ action: text.person.handOver })}</p>
      <Footer>
        <button type="button" class="primary" onClick={close}>
          {text.mic.done}
        </button>
      </Footer>
    </Dialog>
  );
}
