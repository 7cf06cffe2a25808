import type { Room } from "rotunda-client";
import { useLevel, useRoomState } from "rotunda-client/react";
import { useAction } from "./notify.ts";

/** Controls is the bar at the bottom. Playback must start in a click handler, because browsers block autoplay. */
export function Controls({ room }: { room: Room }) {
  const listening = useRoomState(room, ({ phase, needsTap }) => phase !== "preview" && !needsTap);
  const onStage = useRoomState(room, (state) => state.role !== "listener");
  const [run] = useAction();
  return (
    <footer>
      {listening ? (
        <button onClick={() => room.stop()}>Stop listening</button>
      ) : (
        <button className={onStage ? undefined : "primary"} onClick={() => run(() => room.listen())}>
          Listen
        </button>
      )}
      {onStage && <MuteButton room={room} />}
      {onStage && <LevelMeter room={room} />}
    </footer>
  );
}

function MuteButton({ room }: { room: Room }) {
  const muted = useRoomState(room, (state) => state.muted);
  const asking = useRoomState(room, (state) => state.microphoneStatus === "asking");
  const [run] = useAction();
  if (asking) return <button disabled>Allow access…</button>;
  return (
    <button className={muted ? "primary" : "live"} onClick={() => run(() => (muted ? room.speak() : room.mute()))}>
      {muted ? "Unmute" : "Mute"}
    </button>
  );
}

/** LevelMeter is a separate component, so that nothing else renders when the level changes. */
function LevelMeter({ room }: { room: Room }) {
  return <meter aria-label="Microphone level" value={useLevel(room)} />;
}
