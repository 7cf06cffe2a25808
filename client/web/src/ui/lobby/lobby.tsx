import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { following } from "../../client/room/following.ts";
import { privateRooms } from "../../client/room/invitations.ts";
import type { Tab } from "../../client/room/lobby.ts";
import { lobbyOf } from "../../client/room/lobby.ts";
import "../../style/lobby.css";
import { count, language, text } from "../../text/text.ts";
import { Avatar } from "../shared/avatar.tsx";
import { Cards } from "./cards.tsx";
import { Dome, Mark } from "../shared/dome.tsx";
import { useApp, useLater, useStore, useTitle } from "../shared/hooks.ts";
import { Plus } from "../shared/icons.tsx";
import { LanguageChoice } from "../settings/language.tsx";
import { Legal } from "../shared/legal.tsx";
import { Following, Mine, Replays } from "./lobby-tabs.tsx";
import { Player } from "./mini-player.tsx";
import { ListStatus, More, type Rooms, useRooms } from "./room-list.tsx";

/** So long after the last letter a search begins. */
const typingMs = 250;
/** With more live rooms than this, what else there is comes before them: nobody gets to the end of a list that grows. */
const longList = 30;
/** Topics that are offered. */
const tagsMax = 12;
const tabs: readonly Tab[] = ["discover", "following", "replays", "mine"];

/** Lobby lists live rooms, scheduled rooms and replays, and the rooms of the user and of the hosts they follow. */
export function Lobby(): JSX.Element {
  const app = useApp();
  const { identity, door } = useStore(app.state);
  const [sheet, setSheet] = useState<"create" | "profile" | null>(null);
  const create = useLater(sheet === "create", () => import("../host/create.tsx"));
  const profile = useLater(sheet === "profile", () => import("../settings/profile.tsx"));
  const { tab, tag, search } = useStore(lobbyOf(app).wanted);
  const live = useRooms((lobby) => lobby.list("live", [language, ...navigator.languages].slice(0, 8)), 1);
  const long = tab === "discover" && live.total > longList;
  const silent = useRef(false); // no room is live; a search does not change this, so that the search field stays in place
  if (tag === "" && search === "" && live.rooms) silent.current = live.total === 0;
  const empty = useEmpty(live);
  useTitle(text.lobby.title);
  useLayoutEffect(() => window.scrollTo(0, lobbyOf(app).scrolled), []);
  return (
    <div class="lobby">
      <header class="bar">
        <span class="brand">
          <Mark />
          <bdi>{text.product}</bdi>
        </span>
        {!identity && door?.signIn && (
          <a class="plain sign-in" href={app.signIn}>
            {text.name.signIn}
          </a>
        )}
        {identity && (
          <button type="button" class="who" onClick={() => setSheet("profile")}>
            <Avatar user={identity.user} name={identity.name} size="small" />
            <bdi class="who-name" aria-hidden="true" translate={false}>
              {identity.name}
            </bdi>
            <span class="hidden">{text.lobby.you({ name: identity.name })}</span>
          </button>
        )}
      </header>
      <main>
        <section class={silent.current && !identity ? "hero silent" : "hero"}>
          <Dome />
          <div class="hero-words">
            <h1>{text.lobby.headline}</h1>
            {!identity && <p>{door?.signIn && !door.guests ? text.lobby.leadAccounts : text.lobby.lead}</p>}
            <button type="button" class="primary big" onClick={() => setSheet("create")}>
              <Plus />
              {text.lobby.create}
            </button>
          </div>
        </section>
        <Tabs empty={empty} />
        {!(empty && tab === "discover") && <Search live={live} />}
        {tab === "discover" && <Discover live={live} long={long} empty={empty} />}
        {tab === "following" && <Following />}
        {tab === "replays" && <Replays />}
        {tab === "mine" && <Mine />}
      </main>
      {!long && <Foot />}
      <Player />
      {sheet === "create" && create && <create.Create close={() => setSheet(null)} />}
      {sheet === "profile" && profile && <profile.ProfileSheet close={() => setSheet(null)} />}
    </div>
  );
}

function Foot(): JSX.Element {
  return (
    <footer class="foot">
      <LanguageChoice />
      <Legal />
    </footer>
  );
}

/** useEmpty reports whether no public room of any kind is known. It reads the lists that Discover polls. A search does not change the result. */
function useEmpty(live: Rooms): boolean {
  const lobby = lobbyOf(useApp());
  const { tag, search } = lobby.wanted.value;
  const lists = [live, useStore(lobby.list("scheduled", []).state), useStore(lobby.ended(true).state), useStore(lobby.ended(false).state)];
  const empty = useRef(false);
  if (tag === "" && search === "") empty.current = lists.every(({ total, failed }) => total === 0 && !failed);
  return empty.current;
}

/** Tabs switches between the lobby's views. The search applies to all of them, and the topic only to the first. An empty lobby has only the user's own. */
function Tabs({ empty }: { empty: boolean }): JSX.Element | null {
  const app = useApp();
  const { wanted } = lobbyOf(app);
  const { tab } = useStore(wanted);
  const { identity } = useStore(app.state);
  const { hosts } = useStore(following);
  const useful = { discover: true, following: hosts.length > 0, replays: false, mine: identity !== undefined || privateRooms().length > 0 };
  const shown = tabs.filter((each) => !empty || useful[each] || each === tab);
  if (shown.length === 1) return null;
  return (
    <nav class="lobby-tabs" aria-label={text.lists.label}>
      {shown.map((each) => (
        <button key={each} type="button" aria-current={each === tab} onClick={() => wanted.set({ tab: each, tag: "", ...(empty && { search: "" }) })}>
          {text.lists[each]}
        </button>
      ))}
    </nav>
  );
}

/** Discover lists the public rooms. If the list of live rooms is long, the others are collapsed and placed before it. */
function Discover({ live, long, empty }: { live: Rooms; long: boolean; empty: boolean }): JSX.Element {
  const { wanted } = lobbyOf(useApp());
  const { search } = useStore(wanted);
  const upcoming = useRooms((lobby) => lobby.list("scheduled", []), 4);
  const replays = useRooms((lobby) => lobby.ended(true), 8);
  const ended = useRooms((lobby) => lobby.ended(false), 8);
  const onlyOthers = search !== "" && live.rooms?.length === 0 && [upcoming, replays, ended].some(({ total }) => total > 0);
  const showReplays = () => {
    wanted.set({ tab: "replays", tag: "" });
    window.scrollTo(0, 0);
  };
  if (empty && live.rooms) return <Start />;
  const others = (
    <div class={long ? "others folded" : "others"}>
      <Part id="upcoming" title={text.lobby.upcoming} rooms={upcoming} folded={long} more={[text.lobby.more, () => void upcoming.list.loadMore()]} />
      <Part id="replays" title={text.lists.replays} rooms={replays} folded={long} more={[text.lists.allReplays, showReplays]} />
      <Part id="ended" title={text.lobby.recent} rooms={ended} folded={long} />
      {long && <Foot />}
    </div>
  );
  return (
    <>
      {long && others}
      {!onlyOthers && <Live live={live} />}
      {!long && others}
    </>
  );
}

/** Start takes the place of the lists in an empty lobby. A stranger may be a host who has lost their cookies, so it says how to return. */
function Start(): JSX.Element {
  const { identity, door } = useStore(useApp().state);
  return (
    <section class="lobby-start">
      <p>{text.lobby.emptyLead}</p>
      {!identity && door?.guests !== false && <p class="soft fine">{text.recovery.howToReturn}</p>}
    </section>
  );
}

/** Search looks for rooms by words and topics, and says how many there are. */
function Search({ live }: { live: Rooms }): JSX.Element | null {
  const app = useApp();
  const { tab, tag, search } = useStore(lobbyOf(app).wanted);
  const [typed, type] = useState(search);
  const asked = useRef(search + tag);
  const own = useRef(search); // what was looked for from here last: the field has more by now, be it a space before the next word
  useEffect(() => {
    if (search !== own.current) type(search);
    own.current = search;
  }, [search]);
  useEffect(() => {
    const timer = setTimeout(() => {
      own.current = typed.trim();
      lobbyOf(app).wanted.set({ search: own.current });
    }, typingMs);
    return () => clearTimeout(timer);
  }, [typed]);
  useEffect(() => {
    if (!live.rooms || asked.current === search + tag) return;
    asked.current = search + tag;
    if (tab === "discover") app.say(text.lobby.found({ n: live.total }));
  }, [live.rooms, search, tag]);
  const tags = [...new Set([...(tag === "" ? [] : [tag]), ...(live.rooms ?? []).flatMap((room) => room.tags ?? [])])].slice(0, tagsMax);
  return (
    <search class="search">
      <label>
        <span class="hidden">{text.lobby.search}</span>
        <input
          dir="auto"
          type="search"
          placeholder={text.lobby.search}
          maxLength={100}
          enterkeyhint="search"
          value={typed}
          onInput={(event) => type(event.currentTarget.value)}
        />
      </label>
      {tab === "discover" && tags.length > 0 && (
        <div class="tags" role="group" aria-label={text.lobby.topics}>
          {["", ...tags].map((each) => (
            <button key={each} type="button" class="tag" aria-pressed={each === tag} onClick={() => lobbyOf(app).wanted.set({ tag: each })}>
              <bdi>{each === "" ? text.lobby.all : each}</bdi>
            </button>
          ))}
        </div>
      )}
    </search>
  );
}

/** Live lists the live rooms. */
function Live({ live }: { live: Rooms }): JSX.Element {
  const { rooms, total, more, failed, list } = live;
  return (
    <section class="live" aria-labelledby="live-now" aria-busy={rooms === null && !failed}>
      <h2 id="live-now">
        {text.lobby.live}
        {total > 0 && <span class="count">{count(total)}</span>}
      </h2>
      <ListStatus {...live} />
      {rooms?.length === 0 && !failed && <Nothing />}
      <Cards rooms={rooms ?? []} />
      {more && <More list={list} />}
    </section>
  );
}

/** Nothing says why no live room is listed. */
function Nothing(): JSX.Element {
  const app = useApp();
  const { tag, search } = useStore(lobbyOf(app).wanted);
  const everything = tag === "" && search === "";
  return (
    <div class="empty">
      <p class="empty-title">{everything ? text.lobby.empty : text.lobby.nothing}</p>
      <p class="soft">{everything ? text.lobby.emptyLead : search === "" ? text.lobby.emptyTag : text.lobby.nothingLead({ search })}</p>
      {!everything && (
        <button type="button" class="plain" onClick={() => lobbyOf(app).wanted.set({ tag: "", search: "" })}>
          {text.lobby.showAll}
        </button>
      )}
    </div>
  );
}

interface PartProps {
  id: "upcoming" | "replays" | "ended";
  title: string;
  rooms: Rooms;
  folded: boolean;
  more?: [label: string, act: () => void]; // the button that is shown if there are further pages
}

/** Part is a list of rooms that are not live. It is omitted while it is empty. */
function Part({ id, title, rooms, folded, more }: PartProps): JSX.Element | null {
  if (!rooms.rooms?.length) return null;
  const name = (
    <>
      {title}
      {folded && more && <span class="count">{count(rooms.total)}</span>}
    </>
  );
  const children = (
    <>
      <Cards rooms={rooms.rooms} />
      {more && rooms.more && (
        <button type="button" class="plain" onClick={more[1]}>
          {more[0]}
        </button>
      )}
    </>
  );
  const kind = id === "ended" ? "live past" : "live";
  if (folded) {
    return (
      <details class={kind}>
        <summary>{name}</summary>
        {children}
      </details>
    );
  }
  return (
    <section class={kind} aria-labelledby={id}>
      <h2 id={id}>{name}</h2>
      {children}
    </section>
  );
}
