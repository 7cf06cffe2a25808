import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Mesh } from "../client/core/operator.ts";
import { Problem } from "../client/core/problem.ts";
import type { Schema } from "../client/core/schema.ts";
import { absolute, count, millis, none, sentence } from "./format.ts";
import type { Polled } from "./hooks.ts";
import { usePoll, useSession } from "./hooks.ts";
import type { Minutes } from "./minutes.ts";
import { causes, exactPercent, goodShare, grouped, totalOf } from "./minutes.ts";
import type { Column } from "./parts.tsx";
import { Badge, Empty, Loaded, Panel, Screen, Table } from "./parts.tsx";

const sessionIntervalMs = 10_000;
const causeNames = { speaker: "Speaker", cascade: "Cascade", node: "Node", network: "Listener’s network", unknown: "Unknown" };
const groups = { region: "Region", node: "Node ID", transport: "Transport" } as const;

/** ListeningScreen shows the share of good listener-minutes, and finds a listener's session by its code. */
export function ListeningScreen({ polled, code }: { polled: Polled<Mesh>; code: string }): JSX.Element {
  const [draft, setDraft] = useState(code);
  const find = (event: Event) => {
    event.preventDefault();
    const typed = /\b[0-9A-Z]{4}-[0-9A-Z]{4}\b/i.exec(draft)?.[0] ?? draft; // an operator may paste all of the details
    location.hash = `#/listening/${typed.replaceAll(/[^0-9a-z-]/gi, "").slice(0, 32)}`;
  };
  const form = (
    <form class="tools" onSubmit={find}>
      <input class="search" aria-label="Session code" placeholder="K7QM-2X9F" required value={draft} onInput={(event) => setDraft(event.currentTarget.value)} />
      <button type="submit" class="plain">
        Find
      </button>
    </form>
  );
  return (
    <Screen title="Listening" lead="What listeners’ clients have played in the last hour, and the causes of bad minutes.">
      <Panel title="Find a session" tools={form}>
        {code ? <ListenerSession key={code} code={code} /> : <p class="soft">Enter the code that a listener has copied from More › Can’t hear?</p>}
      </Panel>
      <Loaded polled={polled} what="the mesh">
        {(mesh) =>
          grouped(mesh.nodes, "node").length === 0 ? (
            <Panel title="Listener-minutes">
              <Empty title="No reports in the last hour">Clients report while they listen, unless playback.reports is off.</Empty>
            </Panel>
          ) : (
            (Object.keys(groups) as Array<keyof typeof groups>).map((by) => (
              <Panel key={by} title={`By ${by}`}>
                <Table label={`Listener-minutes by ${by}`} columns={minuteColumns(groups[by])} rows={grouped(mesh.nodes, by)} id={({ name }) => name} />
              </Panel>
            ))
          )
        }
      </Loaded>
    </Screen>
  );
}

function minuteColumns(name: string): Array<Column<Minutes & { name: string }>> {
  return [
    { name, cell: (row) => row.name },
    { name: "Good", kind: "number", cell: (row) => exactPercent(goodShare(row)) },
    { name: "Minutes", kind: "number", cell: (row) => count(Math.ceil(totalOf(row))) },
    ...causes.map((cause): Column<Minutes> => ({ name: causeNames[cause], kind: "number", cell: (row) => exactPercent(row[cause] / totalOf(row)) })),
  ];
}

const seconds = (n: number): string => `${n.toFixed(1)}\u00a0s`;
const period = ({ from, until }: { from: string; until: string }): string => `${absolute(from)}, for ${seconds((Date.parse(until) - Date.parse(from)) / 1000)}`;

const stayColumns: Array<Column<Schema<"NodeStay">>> = [
  { name: "Node", cell: ({ node }) => node },
  { name: "When", kind: "text", cell: period },
  { name: "Transport", cell: ({ transport }) => transport },
  { name: "First audio", kind: "number", cell: ({ firstAudioMs }) => (firstAudioMs > 0 ? millis(firstAudioMs) : none) },
  { name: "Bad time", kind: "number", cell: (stay) => exactPercent(stay.badSeconds / stay.seconds) },
  { name: "Speech missed", kind: "number", cell: (stay) => exactPercent(stay.missedSeconds / stay.speechSeconds) },
  { name: "Stalls", kind: "number", cell: ({ stalls }) => stalls },
  { name: "Reconnects", kind: "number", cell: ({ reconnects }) => reconnects },
  { name: "Behind", kind: "number", cell: ({ behindSeconds }) => seconds(behindSeconds) },
  { name: "Blocked", kind: "number", cell: ({ blockedSeconds }) => seconds(blockedSeconds) },
];

const problemColumns: Array<Column<Schema<"SessionProblem">>> = [
  { name: "Cause", cell: ({ cause }) => causeNames[cause] },
  { name: "When", kind: "text", cell: period },
  { name: "Node", cell: ({ node }) => node },
  { name: "Interrupted", kind: "number", cell: ({ impairedSeconds }) => seconds(impairedSeconds) },
  { name: "Missed", kind: "number", cell: ({ missedSeconds }) => seconds(missedSeconds) },
];

function ListenerSession({ code }: { code: string }): JSX.Element {
  const { api } = useSession();
  const polled = usePoll(code, sessionIntervalMs, () => api.listenerSession(code));
  if (polled.error instanceof Problem && polled.error.status === 404) return <Empty title="Session not found">{sentence(polled.error.message)}</Empty>;
  return (
    <Loaded polled={polled} what="the session">
      {({ room, cause, text, stays, problems }) => (
        <>
          <p>
            <Badge tone={cause === "good" ? "good" : "warn"}>{cause === "good" ? "Good" : causeNames[cause]}</Badge> {text} Room:{" "}
            <a href={`#/rooms/${room}`}>{room}</a>
          </p>
          <h3>Nodes</h3>
          <Table label="Nodes of the session" columns={stayColumns} rows={stays} id={({ node }) => node} />
          {problems.length > 0 && <h3>Bad periods</h3>}
          {problems.length > 0 && <Table label="Bad periods" columns={problemColumns} rows={problems} id={(_, i) => String(i)} />}
        </>
      )}
    </Loaded>
  );
}
