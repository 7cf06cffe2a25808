import type { JSX, RefObject, TargetedEvent } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { isPrivate, linkOf } from "../client/core/place.ts";
import { Problem } from "../client/core/problem.ts";
import { afterPause, linesOf, momentOf, placeOfMoment, type Recorded, type RecordingEdit } from "../client/core/recorded.ts";
import type { View } from "../client/core/view.ts";
import type { Session } from "../client/room/session.ts";
import { span, text } from "../text/text.ts";
import { useDownloadToken } from "./download-token.ts";
import { useApp, useBusy, useCopy, useStore } from "./hooks.ts";
import { RecordingEditor } from "./recording-editor.tsx";
import { useShareOrigin } from "./share-origin.ts";

/** Replay plays the recording of a room that has ended. Its owner can edit and delete it. revision changes when the user has removed their voice. */
export function Replay({ session, view, owns, revision, deleted }: { session: Session; view: View; owns: boolean; revision: number; deleted: () => void }): JSX.Element {
  const [asking, setAsking] = useState(false); // the delete confirmation is open
  const [busy, run] = useBusy();
  const [edits, setEdits] = useState(0);
  const [failure, setFailure] = useState<"none" | "incomplete" | null>(null);
  const [recorded, setRecorded] = useState<Recorded | null>(null);
  const [hidden, setHidden] = useState(view.recording?.access === "private");
  const player = useRef<HTMLAudioElement>(null);
  const app = useApp();
  const { door } = useStore(app.state);
  const restricted = hidden || door?.guests === false;
  const guarded = restricted || isPrivate(view.id); // a private room's invitation link may be enough
  const token = useDownloadToken(session, guarded);
  const says = text.recording;
  const edition = edits + revision;
  const list = () => session.api.recorded().then(setRecorded);
  const url = (credential: string | boolean, kind?: "m4a") => app.apiIn(view.id).recording(view.id, credential, edition, kind);
  const kind = plays("audio/ogg; codecs=opus") ? undefined : plays('audio/mp4; codecs="opus"') ? "m4a" : null;
  // The user's own token is the last resort, for a node that does not accept the download token. Links never contain it.
  const sources = kind === null ? [] : [url(token || guarded, kind), url(guarded, kind)];
  const broken = () =>
    void list().then(
      () => setFailure("none"),
      (error: unknown) => setFailure(error instanceof Problem && error.status < 500 ? "none" : "incomplete"),
    );
  const edited = ({ access }: RecordingEdit) => {
    if (access !== undefined) setHidden(access === "private");
    setEdits((n) => n + 1);
  };
  const button = (label: string, act: () => void, look = "plain") => (
    <button type="button" class={look} disabled={busy} onClick={act}>
      {label}
    </button>
  );
  return (
    <section class="stack replay" aria-labelledby="replay">
      <h2 id="replay">{says.hear}</h2>
      {failure && <p class="soft">{says[failure]}</p>}
      {!failure && token !== undefined && <Player key={edition} sources={sources} player={player} view={view} recorded={recorded} loaded={() => void list().catch(() => undefined)} broken={broken} />}
      {!failure && recorded?.complete === false && <p class="soft">{says.incomplete}</p>}
      {!failure && recorded && <Lines recorded={recorded} player={player} />}
      {!failure && owns && recorded && <RecordingEditor session={session} recorded={recorded} player={player} edited={edited} />}
      {asking ? (
        <div class="actions centred">
          {button(text.gone.eraseKeep, () => setAsking(false))}
          {button(text.gone.eraseConfirm, () => void run(() => session.api.dropRecording()).then((done) => done && deleted()), "danger")}
        </div>
      ) : (
        <div class="actions centred">
          {!failure && (token || !restricted) && (
            <a class="plain" href={url(token ?? "")} download>
              {says.download}
            </a>
          )}
          {owns && button(says.drop, () => setAsking(true), "plain danger-words")}
        </div>
      )}
    </section>
  );
}

const plays = (kind: string): boolean => document.createElement("audio").canPlayType(kind) !== "";

/** playFrom starts playback at a position. */
export function playFrom(player: RefObject<HTMLAudioElement | null>, from: number): void {
  if (!player.current) return;
  player.current.currentTime = from;
  void player.current.play();
}

const speeds = [1, 1.25, 1.5, 2];

interface PlayerProps {
  sources: string[]; // URLs of the same file, the preferred one first; empty: this browser plays neither format
  player: RefObject<HTMLAudioElement | null>;
  view: View;
  recorded: Recorded | null;
  loaded: () => void;
  broken: () => void;
}

/**
 * Player plays the recording, with controls for speed and skipping pauses. It starts at the position in the page's
 * link.
 */
function Player({ sources, player, view, recorded, loaded, broken }: PlayerProps): JSX.Element {
  const origin = useShareOrigin();
  const copy = useCopy();
  const [speed, setSpeed] = useState(1);
  const [skips, setSkips] = useState(false);
  const [tried, setTried] = useState(sources.slice(0, 1)); // the last one is in use: a renewed token must not restart playback
  const resume = useRef({ at: 0, playing: false });
  const sound = tried.at(-1);
  const says = text.recording;
  useLockScreen(player, view, recorded);
  useEffect(() => {
    const place = recorded ? placeOfMoment(recorded, location.search) : 0;
    if (place > 0 && player.current?.currentTime === 0) player.current.currentTime = place;
  }, [recorded]);
  useEffect(() => {
    if (player.current) player.current.playbackRate = speed;
  }, [speed, sound]);
  if (sound === undefined) return <p class="soft">{says.cannot}</p>;
  const moved = ({ currentTarget: audio }: TargetedEvent<HTMLAudioElement>) => {
    const next = skips && !audio.paused && recorded ? afterPause(recorded.pauses, audio.currentTime) : null;
    if (next !== null) audio.currentTime = next;
  };
  const failed = ({ currentTarget: audio }: TargetedEvent<HTMLAudioElement>) => {
    const next = sources.find((source) => !tried.includes(source));
    if (next !== undefined) {
      resume.current = { at: audio.currentTime || resume.current.at, playing: !audio.paused };
      setTried([...tried, next]);
    } else if (audio.error?.code === MediaError.MEDIA_ERR_SRC_NOT_SUPPORTED) broken(); // other errors, such as a missing output device, are not the file's fault
  };
  const ready = ({ currentTarget: audio }: TargetedEvent<HTMLAudioElement>) => {
    const { at, playing } = resume.current;
    if (at > 0) audio.currentTime = at;
    if (playing) void audio.play();
    loaded();
  };
  return (
    <>
      <audio ref={player} controls preload="metadata" src={sound} onLoadedMetadata={ready} onTimeUpdate={moved} onError={failed} />
      {recorded && (
        <div class="actions centred">
          <label class="check">
            {says.speed}
            <select value={speed} onChange={(e) => setSpeed(Number(e.currentTarget.value))}>
              {speeds.map((n) => (
                <option key={n} value={n}>
                  {n}×
                </option>
              ))}
            </select>
          </label>
          <label class="check">
            <input type="checkbox" role="switch" checked={skips} onChange={(e) => setSkips(e.currentTarget.checked)} />
            {says.skip}
          </label>
          <button type="button" class="plain" onClick={() => void copy(linkOf(origin, view.id) + momentOf(recorded, player.current?.currentTime ?? 0))}>
            {says.moment}
          </button>
        </div>
      )}
    </>
  );
}

/** Lines lists the chapters and speaker turns. Clicking one plays from there. */
function Lines({ recorded, player }: { recorded: Recorded; player: RefObject<HTMLAudioElement | null> }): JSX.Element {
  return (
    <ol class="turns" aria-label={text.recording.chapters}>
      {linesOf(recorded).map((line) => (
        <li key={"chapter" in line ? `${line.from} ${line.chapter}` : `${line.from}  ${line.talks}`}>
          <button type="button" class="link" onClick={() => playFrom(player, line.from)}>
            {span(line.from)} {"chapter" in line ? <strong dir="auto">{line.chapter}</strong> : <bdi>{line.talks}</bdi>}
          </button>
        </li>
      ))}
    </ol>
  );
}

/** How far the lock screen's seek buttons move, in seconds. */
const step = 15;

/** useLockScreen shows the room on a phone's lock screen, with seek and chapter buttons. */
function useLockScreen(player: RefObject<HTMLAudioElement | null>, view: View, recorded: Recorded | null): void {
  useEffect(() => {
    if (!("mediaSession" in navigator) || !recorded) return;
    const media = navigator.mediaSession;
    const move = (to: (now: number) => number | undefined) => () => {
      const place = player.current && to(player.current.currentTime);
      if (player.current && place != null) player.current.currentTime = Math.max(0, place);
    };
    const places = recorded.chapters.map(({ from }) => from);
    const act = {
      seekbackward: move((now) => now - step),
      seekforward: move((now) => now + step),
      previoustrack: move((now) => places.findLast((from) => from < now - 3) ?? 0),
      nexttrack: move((now) => places.find((from) => from > now)),
    };
    const actions = Object.keys(act) as (keyof typeof act)[];
    media.metadata = new MediaMetadata({ title: view.title, artist: view.participants[view.host]?.name ?? "", album: text.product, artwork: [{ src: "/favicon.svg", type: "image/svg+xml" }] });
    for (const action of actions) media.setActionHandler(action, act[action]);
    return () => {
      media.metadata = null;
      for (const action of actions) media.setActionHandler(action, null);
    };
  }, [recorded, view.title]);
}
