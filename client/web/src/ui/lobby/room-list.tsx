import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { ListState, Lobby, RoomList } from "../../client/room/lobby.ts";
import { lobbyOf } from "../../client/room/lobby.ts";
import { text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { Again } from "../shared/icons.tsx";

/** The base interval at which a list is refreshed while the page is visible. */
const refreshMs = 5_000;

/** Rooms is a list and its current state. */
export interface Rooms extends ListState {
  list: RoomList;
  refresh: () => void;
}

/** useRooms polls the list that select returns for the current search, at a multiple of the base interval. */
export function useRooms(select: (lobby: Lobby) => RoomList, slower: number): Rooms {
  const lobby = lobbyOf(useApp());
  useStore(lobby.wanted);
  const list = select(lobby);
  const shown = useStore(list.state);
  const refresh = () => void list.refresh(inSight());
  useEffect(() => {
    refresh();
    const timer = setInterval(() => {
      if (document.visibilityState === "visible") refresh();
    }, slower * refreshMs);
    return () => clearInterval(timer);
  }, [list]);
  return { ...shown, list, refresh };
}

/** inSight returns the live rooms whose cards are in the viewport. */
function inSight(): ReadonlySet<string> {
  const cards = [...document.querySelectorAll<HTMLElement>("[data-room]")].filter((card) => {
    const { top, bottom } = card.getBoundingClientRect();
    return bottom > 0 && top < window.innerHeight;
  });
  return new Set(cards.map((card) => card.dataset["room"] ?? ""));
}

/** ListStatus shows that a list is loading, or that it could not be loaded. */
export function ListStatus({ rooms, failed, refresh }: Rooms): JSX.Element | null {
  if (failed) {
    return (
      <p class="notice" role="alert">
        {text.lobby.unreachable}
        <button type="button" class="link" onClick={refresh}>
          <Again />
          {text.lobby.refresh}
        </button>
      </p>
    );
  }
  return rooms ? null : (
    <div class="shimmer">
      <p class="hidden">{text.lobby.loading}</p>
      <span aria-hidden="true" />
      <span aria-hidden="true" />
    </div>
  );
}

/** More loads the next page when the end of the list comes near. Pressing it also moves the focus to the first new room. */
export function More({ list }: { list: RoomList }): JSX.Element {
  const { rooms, failed } = useStore(list.state);
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    if (!button.current || failed) return;
    const observer = new IntersectionObserver((seen) => seen.some(({ isIntersecting }) => isIntersecting) && void list.loadMore(), {
      rootMargin: "0px 0px 1200px 0px",
    });
    observer.observe(button.current);
    return () => observer.disconnect();
  }, [list, rooms, failed]);
  const press = async () => {
    const last = button.current?.parentElement?.querySelector(".rooms:last-of-type > :last-child");
    await list.loadMore();
    requestAnimationFrame(() => last?.nextElementSibling?.querySelector("a")?.focus());
  };
  return (
    <button ref={button} type="button" class="plain" onClick={() => void press()}>
      {text.lobby.more}
    </button>
  );
}
