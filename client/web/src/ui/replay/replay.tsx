import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { matchLanguage } from "../../client/core/language.ts";
import { linkOf } from "../../client/core/place.ts";
import { lacksPassage, momentOf, passageOf, type Recorded } from "../../client/core/recorded.ts";
import { hasChapters, placed, trimMin } from "../../client/core/timeline.ts";
import type { View } from "../../client/core/view.ts";
import { pins as pinsOf } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/replay.css";
import { length } from "../../text/duration.ts";
import { bothNames } from "../../text/language-name.ts";
import { day, span, text } from "../../text/text.ts";
import { Admission, useInvitation } from "../host/admission.tsx";
import { About } from "../shared/about.tsx";
import { Options } from "../shared/options.tsx";
import { formats, useFile } from "./files.ts";
import { EndedHost, EndedShare, hostName, ScheduleNext } from "./ended-next.tsx";
import { useApp, useBusy, useCopy, useLater, useStore } from "../shared/hooks.ts";
import { Back, Share, Sliders } from "../shared/icons.tsx";
import { Legal } from "../shared/legal.tsx";
import { keepPublished, useCountPlay } from "./keeping.tsx";
import { MenuItem } from "../shared/menu-item.tsx";
import { type Playback, useLockScreen, usePlayback, usePlaybackKeys } from "./playback.ts";
import { ChapterEditor, type Editor, Publishing } from "./editor.tsx";
import { type Index, useIndex } from "./recording-index.ts";
import { Chapters, Links, ReplayStage, Turns } from "./parts.tsx";
import { ReplayPlayer } from "./controls.tsx";
import { useRoomLink } from "../shared/links.ts";
import { TranscriptPanel } from "./transcript.tsx";
import { admits, ownsRoom } from "../shared/ownership.ts";
import { ReportButton } from "../room/report.tsx";
import { Withdraw } from "../room/withdraw.tsx";
import { DeleteSheet, type Deletion } from "./delete.tsx";
import { Uploads } from "./uploads.tsx";
import { Cuts, detailsOf, DetailsSheet, ManageSheet, type Mode } from "./manage.tsx";
import { DownloadLink, ShareSheet } from "./share.tsx";

interface Props {
  session: Session;
  view: View;
  index: Promise<Recorded | undefined> | undefined; // the first request for the recording's index, if it has been sent
  owns: boolean;
  speaks: boolean; // the user has consented to the recording
  deleted: () => void;
  children: ComponentChildren; // what every ended room offers this user
}

/** Replay is the page of an ended room that has a recording. */
export function Replay({ session, view, index, owns, speaks, deleted, children }: Props): JSX.Element {
  const app = useApp();
  const [withdrawn, setWithdrawn] = useState(false);
  const [{ recorded, original, language, failure, edition }, reload] = useIndex(
    session,
    JSON.stringify([withdrawn, view.recording?.cuts, view.recording?.agreed]),
    index,
  );
  const [mode, open] = useState<Mode>(null);
  const [busy, run] = useBusy();
  const [cut, setCut] = useState(view.recording?.cut === true); // the view may lag behind an edit
  const editor: Editor = {
    busy,
    save: (edit) =>
      run(async () => {
        await session.api.editRecording(edit);
        if (edit.access === "public") await keepPublished(session);
        if (edit.whole || edit.begins || edit.ends) setCut(!edit.whole);
        await reload();
        app.say(text.replay.saved);
      }),
  };
  const retry = () => void run(reload);
  const erases = ownsRoom(session, view);
  const choices = (["voice", "recording", "room"] as const).filter((each) => ({ voice: speaks && !withdrawn, recording: owns, room: erases })[each]);
  const afterDeletion = (what: Deletion) => {
    open(null);
    if (what === "room") return session.shown.set({ gone: "erased" });
    if (what === "recording") return deleted();
    setWithdrawn(true);
    app.note(text.recording.out);
  };
  const buttons = <Buttons shares={recorded !== null} manages={choices.length > 0} open={open} />;
  return (
    <div class="room replay">
      <Bar />
      <main class="replay-body">
        <Heading view={view} recorded={recorded} />
        {recorded && original ? (
          <Recording {...{ session, view, recorded, original, language, edition, retry, mode, open, buttons }} editor={owns ? editor : null} />
        ) : (
          <Unavailable failure={failure} editor={owns && cut ? editor : null} retry={retry}>
            {owns && failure === "none" && <Cuts view={view} editor={editor} recorded={null} />}
            {buttons}
            {failure !== null && <EndedShare session={session} view={view} />}
          </Unavailable>
        )}
        <div class="replay-more">
          {!view.operatorEnd && <ScheduleNext view={view} />}
          <div class="replay-panel replay-actions">{children}</div>
        </div>
      </main>
      {mode === "details" && <DetailsSheet view={view} editor={editor} close={() => open(null)} />}
      {mode === "manage" && (
        <ManageSheet {...{ session, view, editor, open }} recorded={owns ? recorded : null}>
          {owns || erases ? (
            <button type="button" class="plain" onClick={() => open("delete")}>
              {text.replay.delete}
            </button>
          ) : (
            <Withdraw session={session} room={view.id} removed={() => afterDeletion("voice")} />
          )}
        </ManageSheet>
      )}
      {mode === "delete" && <DeleteSheet session={session} room={view.id} choices={choices} deleted={afterDeletion} close={() => open(null)} />}
      <footer class="foot">
        {!owns && <ReportButton title={text.report.replay} subject={view.id} report={(body) => session.api.send("POST", "/replay/reports", body)} />}
        <Legal />
      </footer>
    </div>
  );
}

/** Buttons opens the replay's two sheets. */
function Buttons({ shares, manages, open }: { shares: boolean; manages: boolean; open: (mode: Mode) => void }): JSX.Element {
  return (
    <div class="actions">
      {shares && <MenuItem icon={<Share />} label={text.room.share} onClick={() => open("share")} />}
      {manages && <MenuItem icon={<Sliders />} label={text.replay.manage} onClick={() => open("manage")} />}
    </div>
  );
}

function Bar(): JSX.Element {
  const app = useApp();
  return (
    <header class="bar">
      <button type="button" class="round quiet" aria-label={text.room.back} title={text.room.back} onClick={() => app.go("/")}>
        <Back />
      </button>
      <span id="replay" class="pill">
        <span class="dot" aria-hidden="true" />
        {text.recording.hear}
      </span>
    </header>
  );
}

function Heading({ view, recorded }: { view: View; recorded: Recorded | null }): JSX.Element {
  const date = view.startedAt ?? view.endedAt;
  const { title, description } = detailsOf(view);
  return (
    <header class="replay-head">
      <h1 dir="auto" lang={view.language}>
        {title}
      </h1>
      <p class="soft">
        <time dateTime={date ?? undefined}>{day(date)}</time>
        {recorded && ` · ${length(recorded.duration)}`}
      </p>
      <EndedHost view={view} />
      {description && <About words={description} />}
    </header>
  );
}

interface UnavailableProps {
  failure: Index["failure"];
  editor: Editor | null; // null unless the user can undo a trim
  retry: () => void;
  children: ComponentChildren;
}

/** Unavailable takes the player's place while the recording loads, or if it cannot be played. */
function Unavailable({ failure, editor, retry, children }: UnavailableProps): JSX.Element {
  const app = useApp();
  const { door } = useStore(app.state);
  return (
    <div class="replay-main empty">
      <p role="status">{failure === null ? text.replay.loading : failure === "signIn" ? text.replay.signIn : text.recording[failure]}</p>
      {failure === "signIn" && door?.signIn && (
        <a class="plain" href={app.signIn}>
          {text.name.signIn}
        </a>
      )}
      {failure === "incomplete" && (
        <button type="button" class="plain" onClick={retry}>
          {text.replay.retry}
        </button>
      )}
      {/* A trim may have left no audio. */}
      {failure === "none" && editor && (
        <button type="button" class="plain" disabled={editor.busy} onClick={() => void editor.save({ whole: true })}>
          {text.recording.whole}
        </button>
      )}
      {children}
    </div>
  );
}

interface RecordingProps {
  session: Session;
  view: View;
  recorded: Recorded;
  original: Recorded;
  language: string;
  edition: number;
  editor: Editor | null;
  retry: () => void;
  mode: Mode;
  open: (mode: Mode) => void;
  buttons: JSX.Element;
}

/** Recording is the part of the page that follows the playback position. */
function Recording({ session, view, recorded, original, language, edition, editor, retry, mode, open, buttons }: RecordingProps): JSX.Element {
  const linkTo = useRoomLink(view);
  const { sources, download, mp3 } = useFile(session, view.id, recorded, edition, language);
  const playback = usePlayback(recorded, sources, session.shown.value.bookmark);
  usePlaybackKeys(playback);
  useCountPlay(session, playback.element);
  const { title } = detailsOf(view);
  useLockScreen(playback, title, hostName(view), linkOf(location.origin, view.id));
  const invitation = useInvitation(view);
  const warning = recorded.access === "private" ? text.replay.ownerOnly : view.visibility === "private" && invitation === "" ? text.admission.closed : "";
  const copy = useCopy(warning);
  const link = (query: string) => linkTo({ key: invitation }, query + (query && language && `&lang=${language}`));
  const approvedPins = () => pinsOf(view).filter(({ approved }) => approved);
  const pins = useMemo(() => placed(recorded, approvedPins()), [recorded, view]);
  const unplayable = formats.length === 0 || (formats[0] === "mp3" && playback.failed); // the node may be unable to make MP3 files
  const parts = { view, recorded, playback };
  return (
    <>
      <div class="replay-main">
        <audio ref={playback.element} preload="metadata" />
        <Notices recorded={recorded} playback={playback} failed={playback.failed && !unplayable} retry={retry} />
        {unplayable ? (
          <>
            <p class="notice">{text.recording.cannot}</p>
            <DownloadLink url={download} format="Opus" />
            {buttons}
          </>
        ) : (
          <ReplayPlayer
            recorded={recorded}
            playback={playback}
            pins={pins}
            chapters={hasChapters(recorded, view.title)}
            editor={editor}
            tool={mode === "passage" || mode === "trim" || mode === "cut" ? mode : null}
            closeTool={() => open(null)}
            share={(range) => void copy(link(passageOf(recorded, range)))}
            mp3={(range) => mp3(passageOf(recorded, range))}
          >
            {buttons}
          </ReplayPlayer>
        )}
        {editor && mode === "chapters" && (
          <ChapterEditor room={view.id} recorded={recorded} roomTitle={view.title} position={playback.position} editor={editor} close={() => open(null)} />
        )}
        {editor && <Cuts view={view} editor={editor} recorded={recorded} play={playback.playFrom} />}
        {editor && <Publishing session={session} view={view} recorded={recorded} editor={editor} />}
        <ReplayStage {...parts} pins={pins} />
        {view.polls && <Polls session={session} {...parts} />}
        <ReplayLanguage session={session} languages={original.languages ?? []} playing={language} />
        <TranscriptPanel {...parts} original={original} session={session} owns={editor !== null} download={download} />
      </div>
      <div class="replay-side">
        {editor && <Uploads recorded={recorded} playback={playback} editor={editor} />}
        {mode !== "chapters" && <Chapters {...parts} />}
        <Links pins={pins} playback={playback} />
        <Turns {...parts} />
      </div>
      {mode === "share" && (
        <ShareSheet
          title={title}
          warning={warning}
          url={link("")}
          moment={link(momentOf(recorded, playback.position))}
          opus={download}
          mp3={mp3()}
          loadNotes={async () => (await session.api.recorded()).notes}
          choosePassage={unplayable || recorded.duration <= trimMin ? null : () => open("passage")}
          close={() => open(null)}
        >
          {admits(session, view) && <Admission session={session} view={view} invitation={invitation} />}
        </ShareSheet>
      )}
    </>
  );
}

/** Notices reports missing audio, and names the passage that the page's link selects. */
function Notices({ recorded, playback, failed, retry }: { recorded: Recorded; playback: Playback; failed: boolean; retry: () => void }): JSX.Element {
  return (
    <>
      {recorded.gaps && <p class="notice">{text.recording.gaps}</p>}
      {(failed || (recorded.complete === false && !recorded.gaps)) && (
        <p class="notice" role="status">
          {text.recording.incomplete}
          <button type="button" class="link" onClick={retry}>
            {text.replay.retry}
          </button>
        </p>
      )}
      {lacksPassage(recorded, location.search) && <p class="notice">{text.replay.passageGone}</p>}
      {playback.passage && (
        <p class="turn passage">
          {text.replay.passageNotice({ from: span(playback.passage.from), until: span(playback.passage.until) })}
          <button type="button" class="link" onClick={playback.leavePassage}>
            {text.replay.continues}
          </button>
        </p>
      )}
    </>
  );
}

/** Polls loads the part that shows the room's polls. */
function Polls(props: { session: Session; view: View; recorded: Recorded; playback: Playback }): JSX.Element | null {
  const part = useLater(true, () => import("../questions/replay-polls.tsx"));
  return part && <part.ReplayPolls {...props} />;
}

/** ReplayLanguage offers the recorded interpretation channels. The previous language plays until the chosen one has loaded. */
function ReplayLanguage({ session, languages, playing }: { session: Session; languages: readonly string[]; playing: string }): JSX.Element | null {
  const chosen = matchLanguage(languages, useStore(session.shown).language);
  if (languages.length === 0) return null;
  return (
    <div>
      <label class="field">
        <span>{text.interpretation.audio}</span>
        <select value={chosen} onChange={(event) => session.setLanguage(event.currentTarget.value)}>
          <option value="">{text.interpretation.original}</option>
          <Options values={languages} label={bothNames} />
        </select>
      </label>
      <p class="soft fine" role="status">
        {chosen !== playing && text.replay.loading}
      </p>
    </div>
  );
}
