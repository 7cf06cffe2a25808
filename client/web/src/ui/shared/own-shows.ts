import { useEffect } from "preact/hooks";
import type { App } from "../../app.ts";
import type { Show } from "../../client/core/shows.ts";
import { Store } from "../../client/core/store.ts";
import { useApp, useStore } from "./hooks.ts";

/** The shows on whose teams a user is. */
const known = new Store<{ user: string | undefined; shows: readonly Show[] }>({ user: undefined, shows: [] });

const showsOf = (me: string | undefined): readonly Show[] => (known.value.user === me ? known.value.shows : []);

/** actsFor reports whether the user is owner, or is on that show's team. A component above the caller must use useOwnShows. */
export const actsFor = (me: string | undefined, owner: string | undefined): boolean =>
  (me !== undefined && me === owner) || showsOf(me).some(({ user }) => user === owner);

let requests = 0;

/** loadOwnShows fetches the user's shows. After a failure, the known ones remain. */
export async function loadOwnShows({ api, state }: App): Promise<void> {
  const [user, request] = [state.value.identity?.user, ++requests];
  const body = user && (await api.request<{ shows: Show[] }>("GET", "/v1/shows").catch(() => undefined));
  if (body && request === requests) known.set({ user, shows: body.shows });
}

/** useOwnShows returns the user's shows. It fetches them when subject is truthy, and whenever that changes. */
export function useOwnShows(subject: unknown): readonly Show[] {
  const app = useApp();
  const me = useStore(app.state, ({ identity }) => identity?.user);
  useStore(known);
  useEffect(() => void (subject && loadOwnShows(app)), [me, subject]);
  return showsOf(me);
}
