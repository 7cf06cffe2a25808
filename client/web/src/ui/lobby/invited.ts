import { useEffect, useState } from "preact/hooks";
import type { Summary } from "../../client/core/api.ts";
import { matches } from "../../client/core/search.ts";
import type { View } from "../../client/core/view.ts";
import { privateRooms } from "../../client/room/invitations.ts";
import { lobbyOf } from "../../client/room/lobby.ts";
import { useApp, useStore } from "../shared/hooks.ts";

/** Each room takes a request, so only this many are read. */
const roomsMax = 40;

/** useInvited returns the private rooms that this browser has opened, that still admit the user and that match the search. No list on a node has them. */
export function useInvited(user: string): Summary[] {
  const app = useApp();
  const { search } = useStore(lobbyOf(app).wanted);
  const [rooms, setRooms] = useState<Summary[]>([]);
  useEffect(() => {
    const views = privateRooms()
      .slice(-roomsMax)
      .map((room) => app.apiIn(room).room(room));
    void Promise.allSettled(views).then((all) => setRooms(all.flatMap((read) => (read.status === "fulfilled" ? summariesOf(read.value) : []))));
  }, [user]);
  return rooms.filter(({ title }) => search.split(/\s+/).every((word) => matches(word, title)));
}

/** summariesOf returns a room's card, or none if the room has ended and has no replay for its guests. */
function summariesOf(view: View): Summary[] {
  const { id, state, title, host, participants, recording, startsAt = null, startedAt = null, endedAt = null } = view;
  if (state === "ended" && (!recording || recording.access === "private")) return [];
  const [hostName, speakers] = [participants[host]?.name ?? "", Object.keys(participants).length];
  return [{ id, state, title, host, hostName, speakers, startsAt, startedAt, endedAt, visibility: "private", recorded: state === "ended" }];
}
