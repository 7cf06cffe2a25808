import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { sampledRuns } from "../../client/core/audience.ts";
import type { Heads, View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/summary.css";
import { count, span, text } from "../../text/text.ts";
import { useApp } from "../shared/hooks.ts";
import { TalkList } from "../host/moderation-log.tsx";
import { usePolls, useQuestions } from "../questions/use-questions.ts";

export { Erase } from "./erase.tsx";

/** When to refetch an ended room, in ms. Its home retries for a minute to report the final talk times. */
const refetchDelays = [500, 2_000, 5_000, 15_000, 65_000];

/**
 * useSettled returns the view with the final talk times, totals and waits. They reach the log after the room ends, when the
 * feed is already closed.
 */
function useSettled(view: View): View {
  const app = useApp();
  const [later, setLater] = useState<View | null>(null);
  const settled = later?.id === view.id && later.seq >= view.seq && JSON.stringify([later.talk, later.waits]) !== JSON.stringify([view.talk, view.waits]);
  useEffect(() => {
    if (settled) return undefined;
    const refetch = () =>
      void app
        .apiIn(view.id)
        .room(view.id)
        .then(setLater, () => {
          // keep the current values
        });
    const timers = refetchDelays.map((ms) => setTimeout(refetch, ms));
    return () => {
      for (const timer of timers) clearTimeout(timer);
    };
  }, [app, view.id, settled]);
  return settled ? { ...view, talk: later.talk, ...(later.totals && { totals: later.totals }), ...(later.waits && { waits: later.waits }) } : view;
}

/** RoomSummary shows the host an ended room's totals, duration, audience over time and talk times. */
export function RoomSummary({ session, view }: { session: Session; view: View }): JSX.Element {
  const { startedAt, endedAt, audience = [] } = view;
  const says = text.was;
  const settled = useSettled(view);
  const most = Math.max(...audience.map(({ listeners }) => listeners));
  return (
    <section class="stack" aria-labelledby="was">
      <h2 id="was">{says.title}</h2>
      {settled.totals && <Totals totals={settled.totals} />}
      {settled.waits && <Waits waits={settled.waits} />}
      {(view.questions || view.polls) && <Participation session={session} view={view} />}
      {startedAt && endedAt && (
        <p>
          {says.lasted({ time: span((Date.parse(endedAt) - Date.parse(startedAt)) / 1000) })}
          <br />
          {audience.length > 0 ? says.most({ n: most }) : says.uncounted}
        </p>
      )}
      <Listening session={session} />
      {startedAt && endedAt && most > 0 && audience.length > 1 && <Audience samples={audience} most={most} from={startedAt} until={endedAt} />}
      <details class="fold" style={{ textAlign: "start" }}>
        <summary>{text.host.talk}</summary>
        <TalkList view={settled} />
      </details>
    </section>
  );
}

/** CohostSummary shows a co-host how many listeners had to wait for a place, if any did. */
export function CohostSummary({ view }: { view: View }): JSX.Element | null {
  const { waits } = useSettled(view);
  if (!waits) return null;
  return (
    <section class="stack" aria-labelledby="was">
      <h2 id="was">{text.was.title}</h2>
      <Waits waits={waits} />
    </section>
  );
}

function Waits({ waits }: { waits: NonNullable<View["waits"]> }): JSX.Element {
  const rows = [
    [text.was.waited, count(waits.waited)],
    [text.was.gaveUp, count(waits.gaveUp)],
    [text.was.longestWait, span(waits.longestSeconds)],
  ];
  return <Counts rows={rows} />;
}

/** The listeners' last reports arrive within this time after the end. */
const lastReportsMs = 3_000;

/** Listening says for how much of their time the listeners heard the room well. It shows nothing if no client has reported. */
function Listening({ session }: { session: Session }): JSX.Element | null {
  const [share, setShare] = useState(NaN);
  useEffect(() => {
    const load = async () => {
      const { good, speaker, cascade, node, network, unknown = 0 } = await session.api.listeningTime();
      setShare(good / (good + speaker + cascade + node + network + unknown));
    };
    const timer = setTimeout(() => load().catch(() => undefined), lastReportsMs); // the summary is complete without this line
    return () => clearTimeout(timer);
  }, [session]);
  return Number.isNaN(share) ? null : <p>{text.hearing.summary({ percent: count(Math.floor(100 * share + 1e-6)) })}</p>;
}

/** Nodes count distinct users exactly below this number, and estimate them from there on. */
const exactBelow = 250;

/** Totals shows how many distinct users attended, spoke and reacted. Estimates are rounded to two digits. */
function Totals({ totals }: { totals: NonNullable<View["totals"]> }): JSX.Element {
  const estimate = (n: number) => (n < exactBelow ? count(n) : text.was.about({ count: count(Number(n.toPrecision(2))) }));
  const rows = [
    [text.was.came, estimate(totals.attended)],
    [text.was.spoke, count(totals.spoke)],
    [text.was.reacted, estimate(totals.reacted)],
  ];
  return <Counts rows={rows} />;
}

/** Participation shows the number of written questions, and of the votes in all polls. */
function Participation({ session, view }: { session: Session; view: View }): JSX.Element {
  const { counts, status } = useQuestions(session, { limit: 1 });
  const [polls] = usePolls(session, view);
  const rows: string[][] = [];
  if (view.questions && status === "live") {
    rows.push([text.questions.title, count(counts.pending + counts.approved + counts.answered)], [text.questions.answered, count(counts.answered)]);
  }
  if (polls.length > 0) rows.push([text.was.votes, count(polls.reduce((sum, { votes }) => sum + votes, 0))]);
  return <Counts rows={rows} />;
}

function Counts({ rows }: { rows: string[][] }): JSX.Element {
  return (
    <dl class="totals">
      {rows.map(([label, value]) => (
        <div key={label}>
          <dt class="soft fine">{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Audience charts the number of listeners from the room's start to its end. It draws nothing for times without samples. */
function Audience({ samples, most, from, until }: { samples: readonly Heads[]; most: number; from: string; until: string }): JSX.Element {
  const began = Date.parse(from);
  const long = Math.max(1, Date.parse(until) - began);
  const x = ({ at }: Heads) => (((Date.parse(at) - began) / long) * 300).toFixed(1);
  const point = (sample: Heads) => `${x(sample)},${(60 - (sample.listeners / most) * 58).toFixed(1)}`;
  return (
    <figure dir="ltr" style={{ margin: 0, color: "var(--accent)" }}>
      <svg viewBox="0 0 300 60" width="100%" height="80" preserveAspectRatio="none" overflow="visible" role="img" aria-label={text.was.over}>
        <path d="M0,60H300" stroke="var(--line)" vector-effect="non-scaling-stroke" />
        {sampledRuns(samples).map((run) => {
          const [first, last] = [run[0]!, run.at(-1)!];
          const line = [first, ...run].map(point).join(" "); // the repeated point makes a single sample visible as a dot
          return (
            <g key={first.at}>
              <polygon points={`${x(first)},60 ${line} ${x(last)},60`} fill="currentColor" opacity="0.25" />
              <polyline
                points={line}
                fill="none"
                stroke="currentColor"
                stroke-width={run.length > 1 ? 2 : 6}
                stroke-linecap="round"
                vector-effect="non-scaling-stroke"
              />
            </g>
          );
        })}
      </svg>
      <figcaption class="soft fine" style={{ display: "flex", justifyContent: "space-between" }}>
        <span>{span(0)}</span>
        <span dir="auto">{text.was.over}</span>
        <span>{span(long / 1000)}</span>
      </figcaption>
    </figure>
  );
}
