import type { JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import { workingKey } from "../../client/core/working-key.ts";
import { loadInvitation } from "../../client/room/invitations.ts";
import { useApp } from "./hooks.ts";
import { text } from "../../text/text.ts";
import { Calendar } from "./icons.tsx";
import { saveFile } from "./save-file.ts";
import { useRoomLink } from "./links.ts";

/** The fields of a scheduled room that a calendar needs. A room's view and its summary both have them. */
type Coming = Pick<View, "id" | "title" | "description" | "startsAt" | "repeat" | "series" | "origin"> & { seq?: number };

/** CalendarLink downloads a calendar file for a room, or for its whole series. */
export function CalendarLink({ room }: { room: Coming }): JSX.Element | null {
  const linkTo = useRoomLink(room);
  const app = useApp();
  const { startsAt } = room;
  if (!startsAt || Number.isNaN(Date.parse(startsAt))) return null;
  const save = async () => {
    const { calendarOf } = await import("../../client/core/calendar.ts");
    const key = await workingKey(app.route.base, room.id, [room.id, room.series ?? ""].map(loadInvitation));
    const file = calendarOf({ description: "", seq: 0, ...room, startsAt, url: linkTo({ key }) }, app.clock.now);
    saveFile(`rotunda-${room.id}.ics`, new Blob([file], { type: "text/calendar;charset=utf-8" }));
  };
  return (
    <button type="button" class="plain" onClick={() => void app.attempt(save)}>
      <Calendar />
      {text.lobby.calendar}
    </button>
  );
}
