import type { Person, Room } from "rotunda-client";
import { useRoomState } from "rotunda-client/react";

const roles = { host: "Host", cohost: "Co-host", speaker: "Speaker", listener: "Listener" };

export function Stage({ room }: { room: Room }) {
  const people = useRoomState(room, (state) => state.people);
  const me = useRoomState(room, (state) => state.user);
  return (
    <>
      <h2>On stage</h2>
      {people.length === 0 && <p className="empty">Nobody is on stage yet.</p>}
      <ul className="stage">
        {people.map((person) => (
          <Tile key={person.user} person={person} isMe={person.user === me} />
        ))}
      </ul>
    </>
  );
}

function Tile({ person, isMe }: { person: Person; isMe: boolean }) {
  const name = person.name || person.user;
  return (
    <li data-user={person.user} data-speaking={person.speaking} data-muted={person.muted}>
      <span className="avatar" aria-hidden>
        {[...name][0]}
      </span>
      <strong>
        <bdi>{name}</bdi>
        {isMe && " (you)"} {person.bot && <span className="badge">Bot</span>}
      </strong>
      <small>
        {roles[person.role]}
        {person.muted && " · Muted"}
      </small>
      {person.poorConnection && <small className="warning">Poor connection</small>}
    </li>
  );
}
