import type { Room } from "rotunda-client";
import { useRoomState } from "rotunda-client/react";

/** Bots lists the connected bots, including those that only listen, and says which receive separate voices. */
export function Bots({ room }: { room: Room }) {
  const bots = useRoomState(room, (state) => state.bots);
  if (bots.length === 0) return null;
  return (
    <section className="card">
      <h2>Bots in this room</h2>
      {bots.map(({ user, name, separateVoices }) => (
        <p key={user} className="hint">
          <bdi>{name || user}</bdi> {separateVoices ? "receives each speaker's voice separately." : "is connected."}
        </p>
      ))}
    </section>
  );
}
