import { Fragment, type JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { Summary } from "../../client/core/api.ts";
import { isGuest } from "../../client/core/api.ts";
import { following } from "../../client/room/following.ts";
import { lobbyOf } from "../../client/room/lobby.ts";
import { text } from "../../text/text.ts";
import { Cards } from "./cards.tsx";
import { FollowerCount } from "./followers.tsx";
import { useApp, useStore } from "../shared/hooks.ts";
import { ListStatus, More, type Rooms, useRooms } from "./room-list.tsx";
import { useInvited } from "./invited.ts";
import { useOwnShows } from "../shared/own-shows.ts";
import { StatisticsButton } from "./statistics.tsx";

/** The text of an empty state. */
interface EmptyText {
  title: string;
  lead: string;
  hint?: string;
}

/** Following lists the rooms and replays of the followed users, and the live rooms where they speak. */
export function Following(): JSX.Element {
  const { hosts, loaded } = useStore(following);
  if (hosts.length > 0) return <FollowedRooms hosts={hosts} />;
  return <section class="live">{loaded && <Empty title={text.lists.noHosts} lead={text.lists.noHostsLead} />}</section>;
}

function FollowedRooms({ hosts }: { hosts: readonly string[] }): JSX.Element {
  const rooms = useRooms((lobby) => lobby.following(hosts), 1);
  return <Agenda rooms={rooms} past={text.lists.replays} empty={{ title: text.lists.quiet, lead: text.lists.quietLead }} />;
}

/** Replays lists the public replays, newest first. */
export function Replays(): JSX.Element {
  const rooms = useRooms((lobby) => lobby.replays(), 4);
  return <Agenda rooms={rooms} past={text.lists.replays} empty={{ title: text.lists.noReplays, lead: text.lists.noReplaysLead }} />;
}

/** Mine lists the user's own rooms and recordings, including unlisted and private ones, and the private rooms that they were invited to. */
export function Mine(): JSX.Element {
  const { identity, door } = useStore(useApp().state);
  const guest = identity ? isGuest(identity.user) : door?.guests !== false;
  const hint = [guest && text.recovery.howToReturn, door?.signIn && (guest || !identity) && text.recovery.orSignIn].filter(Boolean).join(" ");
  const empty = { title: text.lists.noRooms, lead: text.lists.noRoomsLead, hint };
  return identity ? <OwnRooms user={identity.user} empty={empty} /> : <InvitedRooms empty={empty} />;
}

/** InvitedRooms is the list of a visitor who has not entered a name. */
function InvitedRooms({ empty }: { empty: EmptyText }): JSX.Element {
  const rooms = useInvited("");
  return <section class="live agenda">{rooms.length === 0 ? <Empty {...empty} /> : <Groups rooms={rooms} past={text.lists.past} />}</section>;
}

function OwnRooms({ user, empty }: { user: string; empty: EmptyText }): JSX.Element {
  const own = useRooms((lobby) => lobby.mine(user), 1);
  useOwnShows(own.rooms?.some(({ show }) => show)); // their recordings are the user's too
  const invited = useInvited(user).filter(({ id }) => !own.rooms?.some((room) => room.id === id));
  const rooms = { ...own, rooms: own.rooms && [...own.rooms, ...invited], total: own.total + invited.length };
  const head = (
    <Fragment key={user}>
      <FollowerCount min={1} />
      <StatisticsButton owner={user} />
    </Fragment>
  );
  return <Agenda rooms={rooms} past={text.lists.past} empty={empty} head={head} />;
}

/** Agenda shows one list with a heading for each room state. past is the heading of the ended rooms. */
function Agenda({ rooms: listed, past, empty, head }: { rooms: Rooms; past: string; empty: EmptyText; head?: JSX.Element }): JSX.Element {
  const app = useApp();
  const { search } = useStore(lobbyOf(app).wanted);
  const { rooms, total, more, failed, list } = listed;
  const announced = useRef(search);
  useEffect(() => {
    if (!rooms || announced.current === search) return;
    announced.current = search;
    app.say(text.lists.found({ n: total }));
  }, [rooms, search]);
  return (
    <section class="live agenda" aria-busy={rooms === null && !failed}>
      {head}
      <ListStatus {...listed} />
      {rooms?.length === 0 && !failed && <Empty {...(search === "" ? empty : { title: text.lobby.nothing, lead: text.lists.noMatch({ search }) })} />}
      <Groups rooms={rooms ?? []} past={past} />
      {more && <More list={list} />}
    </section>
  );
}

function Groups({ rooms, past }: { rooms: readonly Summary[]; past: string }): JSX.Element {
  const groups = Object.entries({ live: text.lobby.live, scheduled: text.lobby.upcoming, ended: past })
    .map(([state, title]) => ({ state, title, rooms: rooms.filter((room) => room.state === state) }))
    .filter((group) => group.rooms.length > 0);
  return (
    <>
      {groups.map((group) => (
        <Fragment key={group.state}>
          <h2>{group.title}</h2>
          <Cards rooms={group.rooms} />
        </Fragment>
      ))}
    </>
  );
}

function Empty({ title, lead, hint }: EmptyText): JSX.Element {
  return (
    <div class="empty">
      <p class="empty-title">{title}</p>
      <p class="soft">{lead}</p>
      {hint && <p class="soft">{hint}</p>}
    </div>
  );
}
