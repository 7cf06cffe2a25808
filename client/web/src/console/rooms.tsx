import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { LiveRoom, OtherRoom } from "../client/core/operator.ts";
import { count, none, plural } from "./format.ts";
import { useSession } from "./hooks.ts";
import { usePages } from "./pages.tsx";
import type { Column } from "./parts.tsx";
import { Badge, Empty, Loaded, RoomLink, Screen, Search, Table, Time } from "./parts.tsx";
import { roomSearch } from "./search.ts";

const columns: Array<Column<LiveRoom>> = [
  { name: "Room", cell: (room) => <RoomName room={room} /> },
  { name: "Listeners", kind: "number", cell: (room) => (room.elsewhere ? none : count(room.listeners)) },
  { name: "On stage", kind: "number", cell: (room) => (room.elsewhere ? none : count(room.speakers)) },
  { name: "Home", kind: "number", cell: (room) => room.home || none },
  { name: "Started", kind: "number", cell: (room) => (room.startedAt ? <Time at={room.startedAt} /> : none) },
];

/** Rooms lists the live rooms, including those that the lobby does not show. */
export function Rooms(): JSX.Element {
  const { api } = useSession();
  const [query, setQuery] = useState("");
  const search = roomSearch(query);
  const [polled, more, first] = usePages("rooms", (cursor) => api.rooms(search, cursor), { refresh: search });
  const empty = search ? <NoMatch other={first?.other} /> : <Empty title="No live rooms">Rooms appear here when they start.</Empty>;
  return (
    <Screen
      title="Live rooms"
      lead="All live rooms, including private and unlisted ones, largest first."
      tools={<Search label="Search rooms" value={query} change={setQuery} />}
    >
      <div class="panel">
        <Loaded polled={polled} what="the rooms">
          {(rooms) => (rooms.length === 0 ? empty : <Table label="Live rooms" columns={columns} rows={rooms} id={(room) => room.id} />)}
        </Loaded>
        {more}
      </div>
    </Screen>
  );
}

/** NoMatch links to the room whose ID or link was entered, because the list has no ended or scheduled rooms. */
function NoMatch({ other }: { other: OtherRoom | undefined }): JSX.Element {
  if (!other) return <Empty title="No room matches the search">To see a scheduled or ended room, enter its ID or link.</Empty>;
  return (
    <Empty title={other.state ? "This room is not live" : "This room is restricted to other regions"}>
      <RoomLink id={other.id} title={other.title} detail={other.state} />
    </Empty>
  );
}

function RoomName({ room }: { room: LiveRoom }): JSX.Element {
  return (
    <>
      <span class="tools">
        <a href={`#/rooms/${room.id}`}>
          <bdi>{room.title || room.id}</bdi>
        </a>
        {room.openReports > 0 && <Badge tone="bad">{plural(room.openReports, "open report")}</Badge>}
        {room.visibility === "private" && <Badge tone="idle">Private</Badge>}
        {room.visibility === "unlisted" && <Badge tone="idle">Unlisted</Badge>}
        {room.locked && <Badge tone="idle">Locked</Badge>}
      </span>
      <span class="sub">
        {room.hostName && (
          <>
            Hosted by <bdi translate={false}>{room.hostName}</bdi>
            {room.regions && " · "}
          </>
        )}
        {room.regions && `Restricted to ${room.regions.join(", ")}`}
      </span>
    </>
  );
}
