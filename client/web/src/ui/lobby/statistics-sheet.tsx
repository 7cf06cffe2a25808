import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { query, segment } from "../../client/core/calls.ts";
import type { Schema } from "../../client/core/schema.ts";
import "../../style/statistics.css";
import { count, day, list, text } from "../../text/text.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";
import { saveFile } from "../shared/save-file.ts";

type Page = Schema<"StatisticsBody">;
type Episode = Schema<"EpisodeStatistics">;

/** The columns, with the keys of their labels. */
const labels = { peakListeners: "peak", listeners: "listeners", minutesListened: "minutes", plays: "plays", newFollowers: "followers" } as const;
type Measure = keyof typeof labels;
const measures = Object.keys(labels) as Measure[];

/** The number of episodes in the chart, and in one request. */
const pageSize = 20;

const labelOf = (measure: Measure): string => text.statistics[labels[measure]];

/** StatisticsSheet shows one row for each room of a host or a show, and a chart of the latest ones. */
export function StatisticsSheet({ owner, close }: { owner: string; close: () => void }): JSX.Element {
  const { api } = useApp();
  const says = text.statistics;
  const [shown, setShown] = useState<Page>();
  const [failed, setFailed] = useState(false);
  const [busy, run] = useBusy();
  const load = async () => {
    const page = await api.request<Page>("GET", `/v1/hosts/${segment(owner)}/statistics${query({ limit: pageSize, cursor: shown?.nextCursor })}`);
    setShown({ ...page, episodes: [...(shown?.episodes ?? []), ...page.episodes] });
  };
  const more = () => void run(load).then((done) => setFailed(!done));
  useEffect(more, []);
  const download = async () => saveFile("statistics.csv", await api.statisticsFile(owner));
  return (
    <Dialog title={says.title} close={close}>
      {!shown && <p class="soft">{failed ? says.failed : text.hostPage.loading}</p>}
      {shown && shown.episodes.length > 1 && <Chart episodes={shown.episodes.slice(0, pageSize).reverse()} />}
      {shown && (
        <>
          <ol class="episodes">
            {shown.episodes.map((episode) => (
              <Row key={episode.room} episode={episode} />
            ))}
          </ol>
          <Footer>
            <button type="button" class="plain" disabled={busy} onClick={() => void run(download)}>
              {says.download}
            </button>
          </Footer>
        </>
      )}
      {(shown ? shown.nextCursor !== undefined : failed) && (
        <button type="button" class="plain" disabled={busy} onClick={more}>
          {shown ? text.lobby.more : text.lobby.refresh}
        </button>
      )}
      <p class="soft fine">{says.lead}</p>
    </Dialog>
  );
}

function Row({ episode }: { episode: Episode }): JSX.Element {
  return (
    <li>
      <h3>
        <bdi>{episode.title}</bdi> <span class="soft fine">{day(episode.startedAt)}</span>
      </h3>
      <dl>
        {measures.map((measure) => (
          <div key={measure}>
            <dt class="soft fine">{labelOf(measure)}</dt>
            <dd>{valueOf(episode, measure)}</dd>
          </div>
        ))}
      </dl>
    </li>
  );
}

function valueOf(episode: Episode, measure: Measure): string {
  const value = episode[measure];
  return value === undefined ? text.statistics.unknown : count(value);
}

/** Chart draws one bar for each episode, oldest first. Its accessible name lists the values. */
function Chart({ episodes }: { episodes: Episode[] }): JSX.Element {
  const [measure, setMeasure] = useState<Measure>("listeners");
  const most = Math.max(...episodes.map((episode) => episode[measure] ?? 0));
  const name = text.statistics.values({ measure: labelOf(measure), values: list(episodes.map((episode) => valueOf(episode, measure))) });
  return (
    <figure class="episode-chart">
      <label class="field">
        <span class="hidden">{text.statistics.chart}</span>
        <select value={measure} onChange={(event) => setMeasure(event.currentTarget.value as Measure)}>
          {measures.map((each) => (
            <option key={each} value={each}>
              {labelOf(each)}
            </option>
          ))}
        </select>
      </label>
      <div role="img" aria-label={name}>
        <span class="soft fine">{count(most)}</span>
        <svg viewBox={`0 0 ${episodes.length} 1`} preserveAspectRatio="none">
          {episodes.map((episode, i) => {
            const height = (episode[measure] ?? 0) / Math.max(1, most);
            return <rect key={episode.room} x={i + 0.15} y={1 - height} width={0.7} height={height} />;
          })}
        </svg>
      </div>
      <figcaption class="soft fine" dir="ltr">
        <bdi>{day(episodes[0]?.startedAt)}</bdi>
        <bdi>{day(episodes.at(-1)?.startedAt)}</bdi>
      </figcaption>
    </figure>
  );
}
