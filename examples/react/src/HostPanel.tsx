import { useState } from "react";
import type { Room } from "rotunda-client";
import { useRoomState } from "rotunda-client/react";
import { useAction } from "./notify.ts";

/** HostPanel lets a host or co-host answer requests to speak. The host can also record and end the room. */
export function HostPanel({ room }: { room: Room }) {
  const requests = useRoomState(room, (state) => state.asking);
  const isHost = useRoomState(room, (state) => state.role === "host");
  const [run, pending] = useAction();
  return (
    <section className="card">
      <h2>Requests to speak</h2>
      {requests.length === 0 && <p className="empty">Nobody is waiting to speak.</p>}
      <ul className="requests">
        {requests.map(({ user, name, note, bot }) => (
          <li key={user}>
            <p>
              <strong>
                <bdi>{name || user}</bdi> {bot && <span className="badge">Bot</span>}
              </strong>
              <small dir="auto">{note}</small>
            </p>
            <button disabled={pending} onClick={() => run(() => room.api.deny(user))}>
              Deny
            </button>
            <button className="primary" disabled={pending} onClick={() => run(() => room.api.approve(user))}>
              Approve
            </button>
          </li>
        ))}
      </ul>
      {isHost && <RoomActions room={room} />}
    </section>
  );
}

function RoomActions({ room }: { room: Room }) {
  const recording = useRoomState(room, (state) => state.room?.recording?.on === true);
  const [confirming, setConfirming] = useState(false);
  const [run, pending] = useAction();
  if (confirming) {
    return (
      <div className="row divided">
        <button className="danger" disabled={pending} onClick={() => run(() => room.api.end())}>
          End for everyone
        </button>
        <button onClick={() => setConfirming(false)}>Cancel</button>
      </div>
    );
  }
  return (
    <div className="row divided">
      <button disabled={pending} onClick={() => run(() => room.api.setRecorded(!recording))}>
        {recording ? "Stop recording" : "Start recording"}
      </button>
      <button onClick={() => setConfirming(true)}>End room</button>
    </div>
  );
}
