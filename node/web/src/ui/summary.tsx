import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Heads, View } from "../client/core/view.ts";
import { span, text } from "../text/text.ts";
import { useApp } from "./hooks.ts";
import { TalkList } from "./record.tsx";

/** When to refetch an ended room, in ms. Its home retries for a minute to report the final talk times. */
const refetchDelays = [500, 2_000, 5_000, 15_000, 65_000];

/**
 * useSettled returns the view with the final talk times. They reach the log after the room ends, when the feed is
 * already closed.
 */
function useSettled(view: View): View {
  const app = useApp();
  const [later, setLater] = useState<View | null>(null);
  const settled = later?.id === view.id && later.seq >= view.seq && JSON.stringify(later.talk) !== JSON.stringify(view.talk);
  useEffect(() => {
    if (settled) return undefined;
    const refetch = () =>
      void app.apiIn(view.id).room(view.id).then(setLater, () => {
        // keep the current values
      });
    const timers = refetchDelays.map((ms) => setTimeout(refetch, ms));
    return () => {
      for (const timer of timers) clearTimeout(timer);
    };
  }, [app, view.id, settled]);
  return settled ? { ...view, talk: later.talk } : view;
}

/** RoomSummary shows the host an ended room's duration, audience over time and talk times. */
export function RoomSummary({ view }: { view: View }): JSX.Element {
  const { startedAt, endedAt, audience = [] } = view;
  const says = text.was;
  const settled = useSettled(view);
  const most = Math.max(...audience.map(({ listeners }) => listeners));
  return (
    <section class="stack" aria-labelledby="was">
      <h2 id="was">{says.title}</h2>
      {startedAt && endedAt && (
        <p>
          {says.lasted({ time: span((Date.parse(endedAt) - Date.parse(startedAt)) / 1000) })}
          <br />
          {audience.length > 0 ? says.most({ n: most }) : says.uncounted}
        </p>
      )}
      {startedAt && endedAt && most > 0 && audience.length > 1 && <Audience samples={audience} most={most} from={startedAt} until={endedAt} />}
      <details class="fold" style={{ textAlign: "start" }}>
        <summary>{text.host.talk}</summary>
        <TalkList view={settled} />
      </details>
    </section>
  );
}

/** Audience charts the number of listeners from the room's start to its end. */
function Audience({ samples, most, from, until }: { samples: readonly Heads[]; most: number; from: string; until: string }): JSX.Element {
  const began = Date.parse(from);
  const long = Math.max(1, Date.parse(until) - began);
  const points = samples.map(({ at, listeners }) => [((Date.parse(at) - began) / long) * 300, 60 - (listeners / most) * 58] as const);
  const line = [[0, points[0]![1]], ...points, [300, points.at(-1)![1]]].map(([x, y]) => `${x!.toFixed(1)},${y!.toFixed(1)}`).join(" ");
  return (
    <figure dir="ltr" style={{ margin: 0, color: "var(--accent)" }}>
      <svg viewBox="0 0 300 60" width="100%" height="80" preserveAspectRatio="none" role="img" aria-label={text.was.over}>
        <polygon points={`0,60 ${line} 300,60`} fill="currentColor" opacity="0.25" />
        <polyline points={line} fill="none" stroke="currentColor" stroke-width="2" vector-effect="non-scaling-stroke" />
      </svg>
      <figcaption class="soft fine" style={{ display: "flex", justifyContent: "space-between" }}>
        <span>{span(0)}</span>
        <span dir="auto">{text.was.over}</span>
        <span>{span(long / 1000)}</span>
      </figcaption>
    </figure>
  );
}
