import type { JSX } from "preact";
import { useMemo } from "preact/hooks";
import type { Recorded } from "../../client/core/recorded.ts";
import { current, hasChapters, next, speakerChanges, speakersOf, speakingAt } from "../../client/core/timeline.ts";
import type { Pin, View } from "../../client/core/view.ts";
import { span, text } from "../../text/text.ts";
import { Avatar, BotTag } from "../shared/avatar.tsx";
import { Dome } from "../shared/dome.tsx";
import { addressOf } from "../room/pins.tsx";
import type { Playback } from "./playback.ts";
import { busyMin } from "../room/stage.tsx";

/** A pin and its position in the recording. */
type PlacedPin = Pin & { from: number };

interface Props {
  view: View;
  recorded: Recorded;
  playback: Playback;
}

/** nameOf returns a speaker's name. The recordings of earlier releases may have none, but the room may still know it. */
const nameOf = (view: View, { user, name }: { user: string; name?: string }): string =>
  name || view.participants[user]?.name || view.talk[user]?.name || text.roles.speaker;

/** ReplayStage shows the speakers, highlights who speaks at the playback position, and shows the latest pin up to there. */
export function ReplayStage({ view, recorded, playback, pins }: Props & { pins: readonly PlacedPin[] }): JSX.Element | null {
  const speakers = useMemo(() => speakersOf(recorded), [recorded]);
  const { position, playing } = playback;
  const speaking = speakingAt(recorded, position);
  const pin = current(pins, position);
  const playNext = (user: string) => {
    const turns = recorded.turns.filter((turn) => turn.user === user);
    playback.playFrom((next(turns, position) ?? turns[0])?.from ?? 0);
  };
  if (speakers.length === 0 && pins.length === 0) return null;
  return (
    <section class={speakers.length >= busyMin ? "stage busy" : "stage"} aria-label={text.replay.speakers} data-playing={playing}>
      <Dome lit={playing && speaking.length > 0} />
      <ul class="people">
        {speakers.map((speaker) => {
          const { user } = speaker;
          const name = nameOf(view, speaker);
          return (
            <li key={user}>
              <button
                type="button"
                class="person"
                data-user={user}
                data-speaking={speaking.includes(user)}
                aria-current={speaking.includes(user)}
                title={text.replay.nextTurn({ name })}
                onClick={() => playNext(user)}
              >
                <span class="ring">
                  <Avatar user={user} name={name} size="large" />
                </span>
                <span class="person-name">
                  <bdi translate={false}>{name}</bdi>
                </span>
                <span class="hidden">, </span>
                <span class={user === view.host ? "role-badge" : "person-role"}>{user === view.host ? text.roles.host : text.roles.speaker}</span>
                <BotTag bot={view.talk[user]?.bot ?? view.participants[user]?.bot} />
              </button>
            </li>
          );
        })}
      </ul>
      {pins.length > 0 && <div class="replay-pin">{pin && <PinLink key={pin.url} pin={pin} />}</div>}
    </section>
  );
}

/** PinLink always shows a link's host, because its note may say anything. It does not name the user who pinned it, who may have refused consent. */
function PinLink({ pin }: { pin: Pin }): JSX.Element | null {
  const address = addressOf(pin.url);
  return (
    address && (
      <span class="pin">
        <a href={address.href} target="_blank" rel="noopener noreferrer nofollow ugc">
          <bdi class="pin-note">{pin.note || address.host}</bdi>
          {pin.note && (
            <span class="pin-host" dir="ltr">
              {address.host}
            </span>
          )}
        </a>
      </span>
    )
  );
}

/** Entry is a row that plays from its position. */
function Entry({
  from,
  label,
  active = false,
  named = false,
  play,
}: {
  from: number;
  label: string;
  active?: boolean;
  named?: boolean;
  play: (from: number) => void;
}): JSX.Element {
  return (
    <li>
      <button type="button" class="replay-entry" aria-current={active} onClick={() => play(from)}>
        <span class="replay-time">{span(from)}</span> <bdi translate={!named}>{label}</bdi>
      </button>
    </li>
  );
}

/** Chapters lists the chapters. */
export function Chapters({ view, recorded, playback }: Props): JSX.Element | null {
  const active = current(recorded.chapters, playback.position);
  if (!hasChapters(recorded, view.title)) return null;
  return (
    <section class="replay-panel chapters" aria-labelledby="replay-chapters">
      <h2 id="replay-chapters">{text.recording.chapters}</h2>
      <ol>
        {recorded.chapters.map((chapter) => (
          <Entry key={chapter.at} from={chapter.from} label={chapter.title} active={chapter === active} play={playback.playFrom} />
        ))}
      </ol>
    </section>
  );
}

/** Links lists the pins with their positions. */
export function Links({ pins, playback }: { pins: readonly PlacedPin[]; playback: Playback }): JSX.Element | null {
  if (pins.length === 0) return null;
  return (
    <section class="replay-panel" aria-labelledby="replay-links">
      <h2 id="replay-links">{text.pins.title}</h2>
      <ol class="replay-links">
        {pins.map((pin, i) => (
          <li key={i}>
            <button
              type="button"
              class="replay-entry"
              aria-label={text.replay.playFrom({ position: span(pin.from) })}
              onClick={() => playback.playFrom(pin.from)}
            >
              <span class="replay-time">{span(pin.from)}</span>
            </button>
            <PinLink pin={pin} />
          </li>
        ))}
      </ol>
    </section>
  );
}

/** Turns lists the changes of speaker. A long room has thousands of turns, so the list does not follow the playback position. */
export function Turns({ view, recorded, playback }: Props): JSX.Element | null {
  const rows = useMemo(
    () => speakerChanges(recorded).map((turn, i) => <Entry key={i} from={turn.from} label={nameOf(view, turn)} named play={playback.playFrom} />),
    [recorded, text],
  );
  if (rows.length < 2) return null;
  return (
    <details class="replay-panel fold">
      <summary>{text.replay.turns}</summary>
      <ol class="turns">{rows}</ol>
    </details>
  );
}
