import type { Room } from "rotunda-client";
import { useRoomState } from "rotunda-client/react";

export function Header({ room, onLeave }: { room: Room; onLeave: () => void }) {
  const title = useRoomState(room, (state) => state.title);
  const listeners = useRoomState(room, (state) => state.listeners);
  return (
    <header>
      <div>
        <h1 dir="auto">{title}</h1>
        <p className="facts">
          <Connection room={room} />
          <span>{listeners === 1 ? "1 listener" : `${listeners.toLocaleString()} listeners`}</span>
        </p>
      </div>
      <button onClick={onLeave}>Leave</button>
    </header>
  );
}

const phases = { preview: "Not listening", connecting: "Connecting…", reconnecting: "Reconnecting…", ended: "Ended" };
const qualities = { unknown: "Connected", good: "Good connection", poor: "Poor connection", lost: "Reconnecting…" };

/** Connection shows the connection's quality while the room plays, and its phase otherwise. */
function Connection({ room }: { room: Room }) {
  const { phase, quality, delayed } = useRoomState(room);
  return (
    <span className="connection" data-phase={phase} data-quality={phase === "live" ? quality : undefined}>
      <span className="bars" aria-hidden>
        <i />
        <i />
        <i />
      </span>
      {phase !== "live" ? phases[phase] : delayed ? "A few seconds behind" : qualities[quality]}
    </span>
  );
}
