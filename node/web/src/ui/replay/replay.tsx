import type { ComponentChildren, JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { matchLanguage } from "../../client/core/interpretation.ts";
import type { RecordingFormat } from "../../client/core/page-api.ts";
import { isPrivate, linkOf } from "../../client/core/place.ts";
import { momentOf, passageOf, type Recorded } from "../../client/core/recorded.ts";
import { hasChapters, placed } from "../../client/core/timeline.ts";
import type { View } from "../../client/core/view.ts";
import { pins as pinsOf } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/replay.css";
import { length } from "../../text/duration.ts";
import { bothNames } from "../../text/language-name.ts";
import { day, span, text } from "../../text/text.ts";
import { About } from "../shared/about.tsx";
import { useDownloadToken } from "./download-token.ts";
import { EndedHost, hostName, ScheduleNext } from "./ended-next.tsx";
import { useApp, useBusy, useCopy, useLater, useStore } from "../shared/hooks.ts";
import { Back, Copy, icon, Share } from "../shared/icons.tsx";
import { Legal } from "../shared/legal.tsx";
import { keepPublished, useCountPlay } from "./keeping.tsx";
import { type Playback, useLockScreen, usePlayback, usePlaybackKeys } from "./playback.ts";
import { type Editor, Publishing, RecordingSettings } from "./editor.tsx";
import { type Index, useIndex } from "./recording-index.ts";
import { Chapters, Links, ReplayStage, Turns } from "./parts.tsx";
import { ReplayPlayer } from "./controls.tsx";
import { useShareOrigin } from "../shared/share-origin.ts";
import { TranscriptPanel } from "./transcript.tsx";
import { Uploads } from "./uploads.tsx";

const Download = icon("M12 3.5v11", "M8 11l4 4 4-4", "M5.5 19.5h13");

interface Props {
  session: Session;
  view: View;
  owns: boolean;
  revision: number; // changes when the user has removed their voice
  deleted: () => void;
  children: ComponentChildren; // what every ended room offers this user
}

/** Replay is the page of an ended room that has a recording. */
export function Replay({ session, view, owns, revision, deleted, children }: Props): JSX.Element {
  const app = useApp();
  const [{ recorded, original, language, failure, edition }, reload] = useIndex(session, revision);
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
  return (
    <div class="room replay">
      <Bar view={view} />
      <main class="replay-body">
        <Heading view={view} recorded={recorded} />
        <div class="replay-first">
          {owns && recorded && <Publishing session={session} view={view} recorded={recorded} editor={editor} />}
          <ScheduleNext view={view} />
        </div>
        {recorded && original ? (
          <Recording
            session={session}
            view={view}
            recorded={recorded}
            original={original}
            language={language}
            edition={edition}
            editor={owns ? editor : null}
            retry={retry}
          />
        ) : (
          <Unavailable failure={failure} editor={owns && cut ? editor : null} retry={retry} />
        )}
        <div class="replay-more">
          {owns && (recorded || failure) && <RecordingSettings session={session} view={view} recorded={recorded} deleted={deleted} />}
          <div class="replay-panel replay-actions">{children}</div>
        </div>
      </main>
      <Legal />
    </div>
  );
}

function Bar({ view }: { view: View }): JSX.Element {
  const app = useApp();
  const copy = useCopy();
  const url = linkOf(useShareOrigin(), view.id);
  const share = () => void ("share" in navigator ? navigator.share({ title: view.title, url }).catch(() => undefined) : copy(url)); // the user may cancel
  return (
    <header class="bar">
      <button type="button" class="round quiet" aria-label={text.room.back} title={text.room.back} onClick={() => app.go("/")}>
        <Back />
      </button>
      <span id="replay" class="pill">
        <span class="dot" aria-hidden="true" />
        {text.recording.hear}
      </span>
      <button type="button" class="round quiet" aria-label={text.room.share} title={text.room.share} onClick={share}>
        <Share />
      </button>
    </header>
  );
}

function Heading({ view, recorded }: { view: View; recorded: Recorded | null }): JSX.Element {
  const date = view.startedAt ?? view.endedAt;
  return (
    <header class="replay-head">
      <h1 dir="auto">{view.title}</h1>
      <p class="soft">
        <time dateTime={date ?? undefined}>{day(date)}</time>
        {recorded && ` · ${length(recorded.duration)}`}
      </p>
      <EndedHost view={view} />
      {view.description && <About words={view.description} />}
    </header>
  );
}

/** Unavailable takes the player's place while the recording loads, or if it cannot be played. editor is null unless the user can undo a trim. */
function Unavailable({ failure, editor, retry }: { failure: Index["failure"]; editor: Editor | null; retry: () => void }): JSX.Element {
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
    </div>
  );
}

const types: Record<RecordingFormat, string> = { opus: "audio/ogg; codecs=opus", m4a: 'audio/mp4; codecs="opus"', mp3: "audio/mpeg" };
/** The formats that this browser plays, the preferred one first. */
const formats = (Object.keys(types) as RecordingFormat[]).filter((format) => document.createElement("audio").canPlayType(types[format]) !== "");

/** useFile returns the URLs that the player can load, or null while they wait for a token, and the URL of the download. */
function useFile(session: Session, room: string, recorded: Recorded, edition: number, language: string): { sources: string[] | null; download: string | null } {
  const app = useApp();
  const { door } = useStore(app.state);
  const restricted = recorded.access === "private" || door?.guests === false;
  const guarded = restricted || isPrivate(room); // a private room's invitation link may be enough
  const token = useDownloadToken(session, guarded);
  const url = (credential: string | boolean, as?: RecordingFormat) => app.apiIn(room).recording(room, credential, edition, as, language);
  return {
    // The user's own token is the last resort, for a node that does not accept the download token. Links never contain it.
    sources: token === undefined ? null : formats.flatMap((format) => [url(token || guarded, format), url(guarded, format)]),
    download: token || !restricted ? url(token ?? "") : null,
  };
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
}

/** Recording is the part of the page that follows the playback position. */
function Recording({ session, view, recorded, original, language, edition, editor, retry }: RecordingProps): JSX.Element {
  const origin = useShareOrigin();
  const copy = useCopy();
  const { sources, download } = useFile(session, view.id, recorded, edition, language);
  const playback = usePlayback(recorded, sources, session.shown.value.bookmark);
  usePlaybackKeys(playback);
  useCountPlay(session, playback.element);
  useLockScreen(playback, view.title, hostName(view), linkOf(location.origin, view.id));
  const share = (query: string) => void copy(linkOf(origin, view.id) + query + (language && `&lang=${language}`));
  const pins = useMemo(
    () =>
      placed(
        recorded,
        pinsOf(view).filter(({ approved }) => approved),
      ),
    [recorded, view],
  );
  const unplayable = formats.length === 0 || (formats[0] === "mp3" && playback.failed); // the node may be unable to make MP3 files
  const parts = { view, recorded, playback };
  return (
    <>
      <div class="replay-main">
        <audio ref={playback.element} preload="metadata" />
        <ReplayStage {...parts} pins={pins} />
        {recorded.gaps && <p class="notice">{text.recording.gaps}</p>}
        {((playback.failed && !unplayable) || (recorded.complete === false && !recorded.gaps)) && (
          <p class="notice" role="status">
            {text.recording.incomplete}
            <button type="button" class="link" onClick={retry}>
              {text.replay.retry}
            </button>
          </p>
        )}
        {playback.passage && (
          <p class="turn passage">
            {text.replay.passageNotice({ from: span(playback.passage.from), until: span(playback.passage.until) })}
            <button type="button" class="link" onClick={playback.leavePassage}>
              {text.replay.continues}
            </button>
          </p>
        )}
        {unplayable ? (
          <p class="notice">{text.recording.cannot}</p>
        ) : (
          <ReplayPlayer
            recorded={recorded}
            playback={playback}
            pins={pins}
            chapters={hasChapters(recorded, view.title)}
            editor={editor}
            share={(range) => share(passageOf(recorded, range))}
          />
        )}
        {view.polls && <Polls session={session} {...parts} />}
        <ReplayLanguage session={session} languages={original.languages ?? []} playing={language} />
        <div class="actions centred">
          <button type="button" class="plain" onClick={() => share(momentOf(recorded, playback.position))}>
            <Copy />
            {text.recording.moment}
          </button>
          {download && (
            <a class="plain" href={download} download>
              <Download />
              {text.recording.download}
            </a>
          )}
        </div>
        <TranscriptPanel {...parts} original={original} session={session} owns={editor !== null} download={download} />
      </div>
      <div class="replay-side">
        {editor && <Uploads recorded={recorded} playback={playback} editor={editor} />}
        <Chapters {...parts} editor={editor} />
        <Links pins={pins} playback={playback} />
        <Turns {...parts} />
      </div>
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
          {languages.map((tag) => (
            <option key={tag} value={tag}>
              {bothNames(tag)}
            </option>
          ))}
        </select>
      </label>
      <p class="soft fine" role="status">
        {chosen !== playing && text.replay.loading}
      </p>
    </div>
  );
}
