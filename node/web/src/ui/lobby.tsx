import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Listing } from "../client/core/api.ts";
import type { ListState, RoomList } from "../client/room/lobby.ts";
import { count, language, text } from "../text/text.ts";
import { Avatar } from "./avatar.tsx";
import { ComingCard, LiveCard, PastCard } from "./cards.tsx";
import { Dome, Mark } from "./dome.tsx";
import { useApp, useLater, useStore, useTitle } from "./hooks.ts";
import { Again, Plus } from "./icons.tsx";
import { LanguageChoice } from "./language.tsx";
import { Legal } from "./legal.tsx";
import { Player } from "./player.tsx";

/** The lobby looks again this often while somebody looks at it. */
const refreshMs = 5_000;
/** So long after the last letter a search begins. */
const typingMs = 250;
/** With more live rooms than this, what else there is comes before them: nobody gets to the end of a list that grows. */
const longList = 30;
/** Topics that are offered. */
const tagsMax = 12;

/** Lobby lists the rooms that are live, those to come and those that have just ended. */
export function Lobby(): JSX.Element {
  const app = useApp();
  const { identity, door } = useStore(app.state);
  const [sheet, setSheet] = useState<"create" | "profile" | null>(null);
  const create = useLater(sheet === "create", () => import("./create.tsx"));
  const profile = useLater(sheet === "profile", () => import("./profile.tsx"));
  const live = useRooms("live", 1);
  const long = live.total > longList;
  useTitle(text.lobby.title);
  useLayoutEffect(() => window.scrollTo(0, app.lobby.scrolled), []);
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
            <bdi class="who-name" aria-hidden="true">
              {identity.name}
            </bdi>
            <span class="hidden">{text.lobby.you({ name: identity.name })}</span>
          </button>
        )}
      </header>
      <main>
        <section class="hero">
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
        <Search live={live} />
        {long && <Others folded />}
        <Live {...live} />
        {!long && <Others folded={false} />}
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

/** Others are the rooms that are not live, and the choice of a language: before a long list they are folded up. */
function Others({ folded }: { folded: boolean }): JSX.Element {
  return (
    <div class={folded ? "others folded" : "others"}>
      <Upcoming folded={folded} />
      <Ended folded={folded} />
      {folded && <Foot />}
    </div>
  );
}

interface Rooms extends ListState {
  list: RoomList;
  look: () => void;
}

/** useRooms is a list of what is wanted, which is looked at again and again: where somebody reads it, and nowhere else. */
function useRooms(state: NonNullable<Listing["state"]>, slower: number): Rooms {
  const app = useApp();
  useStore(app.lobby.wanted);
  const list = app.lobby.list(state, [language, ...navigator.languages].slice(0, 8));
  const shown = useStore(list.state);
  const look = () => void list.refresh(state === "live" ? inSight() : undefined);
  useEffect(() => {
    look();
    const timer = setInterval(() => {
      if (document.visibilityState === "visible") look();
    }, slower * refreshMs);
    return () => clearInterval(timer);
  }, [list]);
  return { ...shown, list, look };
}

/** inSight are the live rooms whose cards can be seen. */
function inSight(): ReadonlySet<string> {
  const cards = [...document.querySelectorAll<HTMLElement>("[data-room]")].filter((card) => {
    const { top, bottom } = card.getBoundingClientRect();
    return bottom > 0 && top < window.innerHeight;
  });
  return new Set(cards.map((card) => card.dataset["room"] ?? ""));
}

/** Search looks for rooms by words and topics, and says how many there are. */
function Search({ live }: { live: Rooms }): JSX.Element | null {
  const app = useApp();
  const { tag, search } = useStore(app.lobby.wanted);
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
      app.lobby.wanted.set({ search: own.current });
    }, typingMs);
    return () => clearTimeout(timer);
  }, [typed]);
  useEffect(() => {
    if (!live.rooms || asked.current === search + tag) return;
    asked.current = search + tag;
    app.say(text.lobby.found({ n: live.total }));
  }, [live.rooms, search, tag]);
  if (live.rooms?.length === 0 && tag === "" && search === "" && typed === "") return null; // there is nothing to look for
  const tags = [...new Set([...(tag === "" ? [] : [tag]), ...(live.rooms ?? []).flatMap((room) => room.tags ?? [])])].slice(0, tagsMax);
  return (
    <search class="search">
      <label>
        <span class="hidden">{text.lobby.search}</span>
        <input type="search" placeholder={text.lobby.search} maxLength={100} enterkeyhint="search" value={typed} onInput={(event) => type(event.currentTarget.value)} />
      </label>
      {tags.length > 0 && (
        <div class="tags" role="group" aria-label={text.lobby.topics}>
          {["", ...tags].map((each) => (
            <button key={each} type="button" class="tag" aria-pressed={each === tag} onClick={() => app.lobby.wanted.set({ tag: each })}>
              <bdi>{each === "" ? text.lobby.all : each}</bdi>
            </button>
          ))}
        </div>
      )}
    </search>
  );
}

function Live({ rooms, total, more, failed, list, look }: Rooms): JSX.Element {
  return (
    <section class="live" aria-labelledby="live-now" aria-busy={rooms === null && !failed}>
      <h2 id="live-now">
        {text.lobby.live}
        {total > 0 && <span class="count">{count(total)}</span>}
      </h2>
      {failed && (
        <p class="notice" role="alert">
          {text.lobby.unreachable}
          <button type="button" class="link" onClick={look}>
            <Again />
            {text.lobby.refresh}
          </button>
        </p>
      )}
      {rooms?.length === 0 && !failed && <Nothing />}
      {rooms === null && !failed && <Shimmer />}
      <ul class="rooms">
        {rooms?.map((room) => (
          <li key={room.id} data-room={room.id}>
            <LiveCard room={room} />
          </li>
        ))}
      </ul>
      {more && <More list={list} />}
    </section>
  );
}

/** Nothing says why there is no room, and leads on. */
function Nothing(): JSX.Element {
  const app = useApp();
  const { tag, search } = useStore(app.lobby.wanted);
  const everything = tag === "" && search === "";
  return (
    <div class={everything ? "empty silent" : "empty"}>
      <p class="empty-title">{everything ? text.lobby.empty : text.lobby.nothing}</p>
      <p class="soft">{everything ? text.lobby.emptyLead : search === "" ? text.lobby.emptyTag : text.lobby.nothingLead({ search })}</p>
      {!everything && (
        <button type="button" class="plain" onClick={() => app.lobby.wanted.set({ tag: "", search: "" })}>
          {text.lobby.showAll}
        </button>
      )}
    </div>
  );
}

/** More has a list grow before its end is reached, and by hand. Who presses it goes on with the first room that came. */
function More({ list }: { list: RoomList }): JSX.Element {
  const { rooms, failed } = useStore(list.state);
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    if (!button.current || failed) return;
    const observer = new IntersectionObserver((seen) => seen.some(({ isIntersecting }) => isIntersecting) && void list.loadMore(), { rootMargin: "0px 0px 1200px 0px" });
    observer.observe(button.current);
    return () => observer.disconnect();
  }, [list, rooms, failed]);
  const press = async () => {
    const last = button.current?.parentElement?.querySelector(".rooms > :last-child");
    await list.loadMore();
    requestAnimationFrame(() => last?.nextElementSibling?.querySelector("a")?.focus());
  };
  return (
    <button ref={button} type="button" class="plain" onClick={() => void press()}>
      {text.lobby.more}
    </button>
  );
}

function Upcoming({ folded }: { folded: boolean }): JSX.Element | null {
  const { rooms, total, more, list } = useRooms("scheduled", 4);
  if (!rooms || rooms.length === 0) return null;
  return (
    <Part id="upcoming" title={text.lobby.upcoming} total={total} folded={folded}>
      <ul class="rooms">
        {rooms.map((room) => (
          <li key={room.id} class="card-with">
            <ComingCard room={room} />
          </li>
        ))}
      </ul>
      {more && (
        <button type="button" class="plain" onClick={() => void list.loadMore()}>
          {text.lobby.more}
        </button>
      )}
    </Part>
  );
}

function Ended({ folded }: { folded: boolean }): JSX.Element | null {
  const { rooms } = useRooms("ended", 8);
  if (!rooms || rooms.length === 0) return null;
  return (
    <Part id="ended" title={text.lobby.recent} folded={folded} past>
      <ul class="rooms">
        {rooms.map((room) => (
          <li key={room.id} class="card">
            <PastCard room={room} />
          </li>
        ))}
      </ul>
    </Part>
  );
}

function Part({ id, title, total = 0, folded, past = false, children }: { id: string; title: string; total?: number; folded: boolean; past?: boolean; children: JSX.Element | (JSX.Element | false)[] }): JSX.Element {
  const name = (
    <>
      {title}
      {folded && total > 0 && <span class="count">{count(total)}</span>}
    </>
  );
  const kind = past ? "live past" : "live";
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

function Shimmer(): JSX.Element {
  return (
    <div class="shimmer">
      <p class="hidden">{text.lobby.loading}</p>
      <span aria-hidden="true" />
      <span aria-hidden="true" />
    </div>
  );
}
