import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { NextOccurrence } from "../../client/core/room-api.ts";
import type { View } from "../../client/core/view.ts";
import { keepInvitation, loadInvitation } from "../../client/room/invitations.ts";
import "../../style/schedule.css";
import { text, when } from "../../text/text.ts";
import { Create } from "../host/create.tsx";
import { useApp, useStore } from "../shared/hooks.ts";
import { Calendar } from "../shared/icons.tsx";

/** The first and the longest pause between requests while the next occurrence is being created, in milliseconds. */
const retryMinMs = 500;
const retryMaxMs = 30_000;

/** useNextOccurrence returns the current occurrence of an ended room's series, or null until the node has responded. */
function useNextOccurrence(view: View): NextOccurrence | null {
  const app = useApp();
  const [found, setFound] = useState<NextOccurrence | null>(view.series ? null : { pending: false });
  useEffect(() => {
    if (!view.series) return;
    let mounted = true;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async (pause: number) => {
      const result = await app.api
        .of(view.id)
        .next()
        .catch(() => null);
      if (!mounted) return;
      // All occurrences of a private room accept the same invitation key.
      const key = loadInvitation(view.id);
      if (result?.next && key !== "" && loadInvitation(result.next.id) === "") keepInvitation(result.next.id, key);
      setFound(result);
      if (!result || result.pending) timer = setTimeout(() => void load(Math.min(2 * pause, retryMaxMs)), pause * (1 + Math.random()));
    };
    void load(retryMinMs);
    return () => {
      mounted = false;
      clearTimeout(timer);
    };
  }, [view.id, view.series]);
  return found;
}

/** ScheduleNext links an ended room to the next occurrence of its series. If there is none, the host can schedule a similar room. */
export function ScheduleNext({ view }: { view: View }): JSX.Element | null {
  const app = useApp();
  const { identity } = useStore(app.state);
  const found = useNextOccurrence(view);
  const [creating, setCreating] = useState(false);
  if (found?.next) {
    const { id, state, startsAt } = found.next;
    const key = loadInvitation(id); // for a new tab or a copied link
    const go = (event: MouseEvent) => {
      if (event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      app.go(`/r/${id}`);
    };
    return (
      <a class="next-occurrence" href={`/r/${id}${key && `#key=${key}`}`} onClick={go}>
        <Calendar />
        <span>
          <strong>{text.schedule.next}</strong>
          {state === "live" ? text.schedule.liveNow : when(startsAt, app.clock.now)}
        </span>
      </a>
    );
  }
  if (found?.pending) return <p class="soft">{text.schedule.pending}</p>;
  if (!found || identity?.user !== view.host) return null;
  return (
    <>
      <button type="button" class="plain" onClick={() => setCreating(true)}>
        <Calendar />
        {text.schedule.scheduleNext}
      </button>
      {creating && <Create previous={view} close={() => setCreating(false)} />}
    </>
  );
}
