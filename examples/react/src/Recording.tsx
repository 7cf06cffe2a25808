import { useState } from "react";
import type { Room } from "rotunda-client";
import { useRoomState } from "rotunda-client/react";
import { useAction } from "./notify.ts";

/** Recording announces a recording to everyone, and asks the users on stage for their consent. */
export function Recording({ room }: { room: Room }) {
  const recording = useRoomState(room, (state) => state.room?.recording?.on === true);
  const agreed = useRoomState(room, ({ room, user }) => user !== null && room?.recording?.agreed.includes(user) === true);
  const onStage = useRoomState(room, (state) => state.role !== "listener");
  const [confirming, setConfirming] = useState(false);
  const [run, pending] = useAction();
  if (!recording) return null;

  const agree = (yes: boolean) => run(() => room.api.agree(yes).then(() => setConfirming(false)));
  return (
    <section className="banner">
      <p>
        <strong className="recording">This room is being recorded.</strong>{" "}
        {confirming ? "Withdrawing deletes your audio from the recording." : agreed ? "Your voice is included." : "Only speakers who consent are included."}
      </p>
      {!agreed && onStage && (
        <button disabled={pending} onClick={() => agree(true)}>
          Include my voice
        </button>
      )}
      {agreed && !confirming && <button onClick={() => setConfirming(true)}>Withdraw consent</button>}
      {agreed && confirming && (
        <div className="row">
          <button onClick={() => setConfirming(false)}>Cancel</button>
          <button className="danger" disabled={pending} onClick={() => agree(false)}>
            Delete my audio
          </button>
        </div>
      )}
    </section>
  );
}
