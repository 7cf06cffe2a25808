import type { ComponentChildren, JSX } from "preact";
import type { Summary } from "../../client/core/api.ts";
import "../../style/cards.css";
import { length } from "../../text/duration.ts";
import { ago, day, text, when } from "../../text/text.ts";
import { Avatar } from "../shared/avatar.tsx";
import { CalendarLink } from "../shared/calendar.tsx";
import { useApp, useNow, useStore } from "../shared/hooks.ts";
import { Lock, Play } from "../shared/icons.tsx";
import { Waiting } from "../shared/wait.tsx";
import { actsFor } from "../shared/own-shows.ts";

/** RoomLink makes the whole card one real link, so that screen readers, new tabs and long-press sharing work. */
function RoomLink({ room, children }: { room: string; children: ComponentChildren }): JSX.Element {
  const app = useApp();
  const open = (event: MouseEvent) => {
    if (event.metaKey || event.ctrlKey || event.shiftKey || event.button !== 0) return; // let the browser open a new tab
    event.preventDefault();
    app.go(`/r/${room}`);
  };
  return (
    <a class="card" href={`/r/${room}`} onClick={open}>
      {children}
    </a>
  );
}

/** LiveCard shows a live room. */
export function LiveCard({ room }: { room: Summary }): JSX.Element {
  const now = useNow(30_000);
  const host = (room.show ? room.showName : room.hostName) || text.name.unnamed;
  const since = ago(room.startedAt, now);
  const others = (room.speakers ?? 1) - 1;
  const { listeners = 0, faces = [] } = room;
  return (
    <RoomLink room={room.id}>
      <span class="on-air">
        <Avatar user={room.show ?? room.host} name={host} />
      </span>
      <span class="card-words">
        <bdi class="card-title" lang={room.language}>
          {room.title}
        </bdi>
        <span class="soft">
          {others > 0 && !room.show ? text.lobby.with({ host, n: others }) : <bdi translate={false}>{host}</bdi>}
          {since && ` · ${text.lobby.since({ ago: since })}`}
          {room.visibility && ` · ${text.admission[room.visibility]}`}
        </span>
        <Lookalike room={room} />
        {(faces.length > 0 || listeners > 0 || room.queue || room.locked) && (
          <span class="card-people">
            {faces.map(({ user, name }) => (
              <Avatar key={user} user={user} name={name} size="small" />
            ))}
            {listeners > 0 && <span class="soft">{text.lobby.listening({ n: listeners })}</span>}
            {room.queue && <Waiting view={{ state: "live", queue: room.queue }} />}
            {room.locked && (
              <span class="locked soft">
                <Lock />
                {text.room.locked}
              </span>
            )}
          </span>
        )}
        <Tags tags={room.tags} />
      </span>
    </RoomLink>
  );
}

/** ComingCard shows a scheduled room. */
export function ComingCard({ room }: { room: Summary }): JSX.Element {
  const now = useNow(30_000);
  const host = (room.show ? room.showName : room.hostName) || text.name.unnamed;
  return (
    <>
      <RoomLink room={room.id}>
        <Avatar user={room.show ?? room.host} name={host} />
        <span class="card-words">
          <bdi class="card-title" lang={room.language}>
            {room.title}
          </bdi>
          <span>{when(room.startsAt, now)}</span>
          <span class="soft">
            {text.lobby.by({ host })}
            {room.visibility && ` · ${text.admission[room.visibility]}`}
          </span>
          <Lookalike room={room} />
          <Tags tags={room.tags} />
        </span>
      </RoomLink>
      <CalendarLink room={room} />
    </>
  );
}

/** ReplayCard shows an ended room whose recording the user can play. */
function ReplayCard({ room }: { room: Summary }): JSX.Element {
  return (
    <EndedCard room={room} status={day(room.startedAt ?? room.endedAt)}>
      <span class="card-replay">
        <Play />
        {text.recording.hear}
        {room.duration ? ` · ${length(room.duration)}` : ""}
        {!room.replay && <span class="soft"> · {text.lists.unpublished}</span>}
      </span>
      <Tags tags={room.tags} />
    </EndedCard>
  );
}

/** PastCard shows an ended room. It mentions a recording only if that is public or the user's own. */
function PastCard({ room }: { room: Summary }): JSX.Element {
  const now = useNow(30_000);
  const { identity } = useStore(useApp().state);
  if (room.replay || (room.recorded && actsFor(identity?.user, room.show ?? room.recordingOwner ?? room.host))) return <ReplayCard room={room} />;
  return <EndedCard room={room} status={room.cancelled ? text.schedule.cancelled : text.lobby.endedAgo({ ago: ago(room.endedAt, now) })} />;
}

/** EndedCard credits the room's show, or the owner of a replay that others can play, and otherwise the last host. */
function EndedCard({ room, status, children }: { room: Summary; status: string; children?: ComponentChildren }): JSX.Element {
  const owner = room.show ?? (room.recordingPrivate ? undefined : room.recordingOwner);
  const host = (owner ? (room.showName ?? room.recordingOwnerName) : room.hostName) || text.name.unnamed;
  return (
    <RoomLink room={room.id}>
      <Avatar user={owner ?? room.host} name={host} />
      <span class="card-words">
        <bdi class="card-title" lang={room.language}>
          {room.title}
        </bdi>
        <span class="soft">
          <bdi translate={false}>{host}</bdi> · {status}
          {room.visibility && ` · ${text.admission[room.visibility]}`}
        </span>
        <Lookalike room={room} />
        {children}
      </span>
    </RoomLink>
  );
}

/** Cards lists rooms in any state. */
export function Cards({ rooms }: { rooms: readonly Summary[] }): JSX.Element {
  return (
    <ul class="rooms">
      {rooms.map((room) => (
        <li key={room.id} class={room.state === "scheduled" ? "card-with" : undefined} data-room={room.state === "live" ? room.id : undefined}>
          {room.state === "live" ? <LiveCard room={room} /> : room.state === "scheduled" ? <ComingCard room={room} /> : <PastCard room={room} />}
        </li>
      ))}
    </ul>
  );
}

/** Lookalike notes that two hosts have similar names. It is neutral, because either or both may be genuine. */
function Lookalike({ room }: { room: Summary }): JSX.Element | null {
  return room.lookalike ? <span class="soft fine">{text.moderation.namesake}</span> : null;
}

function Tags({ tags }: { tags: string[] | undefined }): JSX.Element | null {
  return tags && tags.length > 0 ? (
    <span class="tags">
      {tags.map((tag) => (
        <bdi key={tag} class="tag">
          {tag}
        </bdi>
      ))}
    </span>
  ) : null;
}
