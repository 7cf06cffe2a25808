import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Problem } from "../../client/core/problem.ts";
import type { NextOccurrence } from "../../client/core/room-api.ts";
import type { View } from "../../client/core/view.ts";
import { keepInvitation, loadInvitation } from "../../client/room/invitations.ts";
import "../../style/schedule.css";
import { text, when } from "../../text/text.ts";
import { Create } from "../host/create.tsx";
import { useApp, useStore } from "../shared/hooks.ts";
import { Calendar } from "../shared/icons.tsx";
import { followsLive, occupied } from "../shared/live-link.ts";
import { actsFor } from "../shared/own-shows.ts";

/** The first and the longest pause between requests while the next occurrence is being created, in milliseconds. */
const retryMinMs = 500;
const retryMaxMs = 30_000;
/** The shortest pause before the page asks whether the next occurrence has started. */
const refreshMs = 15_000;

/** useNextOccurrence returns the current occurrence of an ended room's series, or null until the node has responded. */
function useNextOccurrence(room: string, recurring: boolean): NextOccurrence | null {
  const app = useApp();
  const [found, setFound] = useState<NextOccurrence | null>(recurring ? null : { pending: false });
  useEffect(() => {
    if (!recurring) return;
    let mounted = true;
    let known = false;
    let timer: ReturnType<typeof setTimeout> | undefined;
    const load = async (pause: number) => {
      if (document.hidden && known) return void (timer = setTimeout(() => void load(pause), refreshMs));
      const result = await app.api
        .of(room)
        .next()
        .catch((error: unknown): NextOccurrence | null => (error instanceof Problem && [401, 403, 404].includes(error.status) ? { pending: false } : null));
      if (!mounted) return;
      // All occurrences of a private room accept the same invitation key.
      const key = loadInvitation(room);
      if (result?.next && key !== "" && loadInvitation(result.next.id) === "") keepInvitation(result.next.id, key);
      known ||= result?.next !== undefined;
      if (result) setFound(result);
      if (result?.next?.state === "live" && followsLive() && !occupied()) return app.go(`/r/${result.next.id}?live`, null, true);
      if (result?.next) timer = setTimeout(() => void load(retryMinMs), refreshMs * (1 + Math.random()));
      else if (!result || result.pending) timer = setTimeout(() => void load(Math.min(2 * pause, retryMaxMs)), pause * (1 + Math.random()));
    };
    void load(retryMinMs);
    return () => {
      mounted = false;
      clearTimeout(timer);
    };
  }, [room, recurring]);
  return found;
}

function NextLink({ next }: { next: NonNullable<NextOccurrence["next"]> }): JSX.Element {
  const app = useApp();
  const { id, state, startsAt } = next;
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

/** NextRoom links a room that may have been erased to the current occurrence of its series, if there is one. */
export function NextRoom({ room }: { room: string }): JSX.Element | null {
  const next = useNextOccurrence(room, true)?.next;
  return next ? <NextLink next={next} /> : null;
}

/** ScheduleNext links an ended room to the next occurrence of its series. If there is none, the host can schedule a similar room. */
export function ScheduleNext({ view }: { view: View }): JSX.Element | null {
  const app = useApp();
  const { identity } = useStore(app.state);
  const found = useNextOccurrence(view.id, view.series !== undefined);
  const [creating, setCreating] = useState(false);
  if (found?.next) return <NextLink next={found.next} />;
  if (found?.pending) return <p class="soft">{text.schedule.pending}</p>;
  if (!found || !actsFor(identity?.user, view.show ?? view.host)) return null;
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
