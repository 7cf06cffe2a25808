import type { Room } from "rotunda-client";
import { useRoomState } from "rotunda-client/react";

const names = new Intl.DisplayNames(["en"], { type: "language" });

/** Languages lets the user choose an interpretation channel, if the room has any. */
export function Languages({ room }: { room: Room }) {
  const { channels, language } = useRoomState(room, ({ channels, language }) => ({ channels, language }));
  if (channels.length === 0) return null;
  return (
    <section className="card">
      <h2>Interpretation</h2>
      <label>
        Audio language
        <select name="language" value={language} onChange={(event) => room.setLanguage(event.target.value)}>
          <option value="">Original</option>
          {channels.map((channel) => (
            <option key={channel.language} value={channel.language}>
              {names.of(channel.language)}
              {!channel.onAir && " (no interpreter on air)"}
            </option>
          ))}
        </select>
      </label>
    </section>
  );
}
