import { ShowApi } from "../../client/core/shows.ts";
import { useApp, useBusy } from "../shared/hooks.ts";
import { loadOwnShows } from "../shared/own-shows.ts";

/** useChange is like useBusy for a change of a show. It then loads the user's shows again, because a refusal may mean that the team has changed. */
export function useChange(show: string): [busy: boolean, change: (work: (api: ShowApi) => Promise<unknown>) => Promise<boolean>] {
  const app = useApp();
  const [busy, run] = useBusy();
  return [busy, (work) => run(() => work(new ShowApi(app.api, show)).finally(() => loadOwnShows(app)))];
}
