import type { Room } from "rotunda-client";
import { useRoomState } from "rotunda-client/react";
import { useAction } from "./notify.ts";

const offered = [
  ["👏", "Applause"],
  ["❤️", "Love"],
  ["😂", "Laughter"],
  ["👍", "Thumbs up"],
  ["🎉", "Celebration"],
] as const;

/** Reactions sends reactions, and shows how many of each the audience sent in the last two seconds. */
export function Reactions({ room }: { room: Room }) {
  const counts = useRoomState(room, (state) => state.reactions);
  const [run] = useAction();
  return (
    <div className="reactions">
      {offered.map(([emoji, label]) => (
        <button key={emoji} aria-label={label} onClick={() => run(() => room.react(emoji))}>
          {emoji}
          {counts[emoji] && <span className="count">{counts[emoji]}</span>}
        </button>
      ))}
    </div>
  );
}
