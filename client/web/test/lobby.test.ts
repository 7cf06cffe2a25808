import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Summary } from "../src/client/core/api.ts";
import type { Page } from "../src/client/core/listing.ts";
import { pagesWith, replaced, roomsOf } from "../src/client/core/listing.ts";
import { PageApi } from "../src/client/core/page-api.ts";
import { Lobby, RoomList } from "../src/client/room/lobby.ts";

const room = (id: string): Summary => ({ id, state: "live", title: id, host: "ada" });
const page = (ids: string, next = "", total = 0): Page => ({ rooms: ids.split(" ").map(room), next, total, tag: `"${ids}"` });
const ids = (rooms: readonly Summary[] | null) => rooms?.map(({ id }) => id).join(" ");

describe("pages", () => {
  test("a room that moved between pages is listed once", () => {
    assert.equal(ids(roomsOf([page("a b", "2"), page("b c")])), "a b c");
  });

  test("pagesWith finds the pages of the visible rooms", () => {
    const pages = [page("a b", "2"), page("c d", "3"), page("e f")];
    assert.deepEqual(pagesWith(pages, new Set(["d", "e"])), [1, 2]);
    assert.deepEqual(pagesWith(pages, new Set(["gone"])), [0, 0]);
    assert.deepEqual(pagesWith([], new Set()), [0, 0]);
  });

  test("pages after a new last page are dropped", () => {
    const pages = [page("a", "2"), page("b", "3"), page("c")];
    assert.equal(ids(roomsOf(replaced(pages, 1, page("x", "3")))), "a x c");
    assert.equal(ids(roomsOf(replaced(pages, 1, page("x")))), "a x");
  });
});

describe("a list of rooms", () => {
  /** served returns a list backed by a fake node that serves the given pages by cursor. */
  function served(there: Record<string, Page>): { list: RoomList; asked: string[] } {
    const asked: string[] = [];
    const list = new RoomList(async (cursor, tag) => {
      asked.push(cursor);
      const found = there[cursor];
      if (!found) throw new TypeError("nobody answers");
      return found.tag === tag ? null : found;
    });
    return { list, asked };
  }

  test("loads page by page and refreshes the visible pages", async () => {
    const there: Record<string, Page> = { "": page("a b", "2", 5), "2": page("c d", "3", 5), "3": page("e", "", 5) };
    const { list, asked } = served(there);
    await list.refresh();
    assert.deepEqual({ ...list.state.value, rooms: ids(list.state.value.rooms) }, { rooms: "a b", total: 5, more: true, failed: false });
    await Promise.all([list.refresh(), list.loadMore()]);
    await list.loadMore();
    await list.loadMore();
    assert.equal(ids(list.state.value.rooms), "a b c d e");
    assert.equal(list.state.value.more, false);
    there["2"] = page("c x", "3", 6);
    asked.length = 0;
    await list.refresh(new Set(["d"]));
    assert.deepEqual(asked, ["2"]);
    assert.equal(ids(list.state.value.rooms), "a b c x e");
    assert.equal(list.state.value.total, 6);
  });

  test("keeps its rooms and reports the failure when the node is unreachable", async () => {
    const there: Record<string, Page> = { "": page("a", "2", 2) };
    const { list } = served(there);
    await list.refresh();
    await list.loadMore();
    assert.equal(list.state.value.failed, true);
    assert.equal(ids(list.state.value.rooms), "a");
    there["2"] = page("b", "", 2);
    await list.loadMore();
    assert.deepEqual([ids(list.state.value.rooms), list.state.value.failed], ["a b", false]);
  });

  test("sends the search and uses conditional requests", async () => {
    const asked: Array<[url: string, known: string | undefined]> = [];
    const api = new PageApi({
      base: () => "http://node",
      token: () => undefined,
      fetch: async (url, init = {}) => {
        const known = (init.headers as Record<string, string>)["If-None-Match"];
        asked.push([url, known]);
        return known === 'W/"1"'
          ? new Response(null, { status: 304 })
          : Response.json({ rooms: [room("a")], total: 612, nextCursor: "n" }, { headers: { ETag: 'W/"1"' } });
      },
    });
    const lobby = new Lobby(api);
    lobby.wanted.set({ search: "old radios" });
    const list = lobby.list("live", ["pt-BR", "en"]);
    await list.refresh();
    await list.refresh();
    assert.equal(lobby.list("live", ["pt-BR", "en"]), list, "the same list is kept for the way back");
    const url = "http://node/v1/rooms?state=live&limit=30&q=old+radios&order=suggested&languages=pt-BR%2Cen";
    assert.deepEqual(asked, [
      [url, undefined],
      [url, 'W/"1"'],
    ]);
    assert.deepEqual([list.state.value.total, ids(list.state.value.rooms), list.state.value.more], [612, "a", true]);
  });
});
