import { useEffect, useState } from "preact/hooks";
import type { App } from "../../app.ts";
import type { Summary } from "../../client/core/api.ts";
import { matches } from "../../client/core/search.ts";
import type { View } from "../../client/core/view.ts";
import { keepInvitation, loadInvitation, privateRooms } from "../../client/room/invitations.ts";
import { lobbyOf } from "../../client/room/lobby.ts";
import { useApp, useStore } from "../shared/hooks.ts";

/** Each room takes a request, so only this many are read. */
const roomsMax = 40;

/**
 * useInvited returns the private rooms that this browser has opened, that still admit the user and that match the search. No list on a node has them.
 * It includes the current occurrence of each of their series.
 */
export function useInvited(user: string): Summary[] {
  const app = useApp();
  const { search } = useStore(lobbyOf(app).wanted);
  const [rooms, setRooms] = useState<Summary[]>([]);
  useEffect(() => {
    void invitedRooms(app).then((views) => setRooms(views.flatMap(summariesOf)));
  }, [user]);
  return rooms.filter(({ title }) => search.split(/\s+/).every((word) => matches(word, title)));
}

async function invitedRooms(app: App): Promise<View[]> {
  const read = (room: string) => app.apiIn(room).room(room);
  const reads = await Promise.allSettled(privateRooms().slice(-roomsMax).map(read));
  const views = reads.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
  const currentOf = async (series: string): Promise<View[]> => {
    const known = views.filter((view) => view.series === series).sort((a, b) => Date.parse(b.startsAt ?? "") - Date.parse(a.startsAt ?? ""));
    if (known.some(({ state }) => state !== "ended")) return [];
    const { id } = known[0]!; // the latest occurrence has the latest key
    const { next } = await app.apiIn(id).of(id).next();
    if (next && loadInvitation(next.id) === "") keepInvitation(next.id, loadInvitation(id));
    return next ? [await read(next.id)] : [];
  };
  const series = new Set(views.flatMap((view) => view.series ?? []));
  const current = await Promise.all([...series].map((id) => currentOf(id).catch(() => [])));
  return [...views, ...current.flat()];
}

/** summariesOf returns a room's card, or none if the room has ended and has no replay for its guests. */
function summariesOf(view: View): Summary[] {
  const { id, state, title, host, participants, recording, startsAt = null, startedAt = null, endedAt = null } = view;
  if (state === "ended" && (!recording || recording.access === "private")) return [];
  const { series, origin } = view;
  const repeat = view.repeat as Summary["repeat"];
  const calendar = { ...(series && { series }), ...(repeat && { repeat }), ...(origin && { origin }) }; // for the calendar file of the series
  const [hostName, speakers] = [participants[host]?.name ?? "", Object.keys(participants).length];
  return [{ id, state, title, host, hostName, speakers, startsAt, startedAt, endedAt, visibility: "private", recorded: state === "ended", ...calendar }];
}
