import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { matches } from "../client/core/search.ts";
import type { Mesh, MeshProblem, RecentProblem } from "../client/core/operator.ts";
import { Check } from "../ui/shared/icons.tsx";
import { Diagram } from "./diagram.tsx";
import { count, percent, plural, relative } from "./format.ts";
import type { NodeView } from "./health.ts";
import { loadTone, regionLinks, viewOf } from "./health.ts";
import type { Polled } from "./hooks.ts";
import { byName } from "./layout.ts";
import { exactPercent, goodShare, grouped, totalOf } from "./minutes.ts";
import { NodeDialog } from "./node.tsx";
import type { Stat } from "./parts.tsx";
import { Badge, Empty, Loaded, Meter, Panel, Screen, Search, Stats } from "./parts.tsx";

/** The list of problems is collapsed to this length, and each problem links to at most this many nodes. */
const problemsShown = 6;
const nodesLinked = 4;
const regionsRanked = 6;
/** The share of bad listener-minutes or failed joins that the mesh may cause. It is the threshold of RotundaListeningPoor and RotundaJoinsFail. */
const meshBadMax = 0.0144;

/** MeshScreen shows the regions, nodes and links of the mesh, and its problems. */
export function MeshScreen({ polled }: { polled: Polled<Mesh> }): JSX.Element {
  return (
    <Screen title="Mesh">
      <Loaded polled={polled} what="the mesh">
        {(mesh) => <Overview mesh={mesh} />}
      </Loaded>
    </Screen>
  );
}

const sum = (nodes: readonly NodeView[], field: "listeners" | "speakers" | "rooms" | "free" | "waiting") =>
  nodes.reduce((total, node) => total + (node[field] ?? 0), 0);

/** placesOf describes the free and awaited places of some nodes. */
function placesOf(nodes: readonly NodeView[]): string {
  const waiting = sum(nodes, "waiting");
  return `${count(sum(nodes, "free"))} free${waiting > 0 ? `, ${count(waiting)} waiting` : ""}`;
}

/** objectives returns the last hour's shares of good listening and of successful joins. */
function objectives({ nodes }: Mesh): Stat[] {
  const [heard] = grouped(nodes, "all");
  const joins = (field: "attempted" | "failed") => nodes.reduce((total, node) => total + (node.joins?.[field] ?? 0), 0);
  const [attempted, failed] = [joins("attempted"), joins("failed")];
  return [
    {
      label: "Good listening",
      value: exactPercent(heard ? goodShare(heard) : NaN),
      note: heard ? `of ${plural(Math.ceil(totalOf(heard)), "listener-minute")}, last hour` : "no reports in the last hour",
      tone: heard && heard.cascade + heard.node > meshBadMax * totalOf(heard) ? "bad" : undefined,
    },
    {
      label: "Successful joins",
      value: exactPercent(1 - failed / attempted),
      note: attempted > 0 ? `${count(failed)} of ${count(attempted)} failed, last hour` : "no joins in the last hour",
      tone: failed > meshBadMax * attempted ? "bad" : undefined,
    },
  ];
}

function Overview({ mesh }: { mesh: Mesh }): JSX.Element {
  const [chosen, setRegion] = useState("");
  const [query, setQuery] = useState("");
  const [opened, open] = useState("");
  const nodes = mesh.nodes.map(viewOf).sort((a, b) => byName(a.id, b.id));
  const regions = [...new Set(nodes.map((node) => node.region))].sort(byName);
  const region = regions.includes(chosen) ? chosen : "";
  const expected = nodes.filter((node) => node.state !== "left" && !node.stopped);
  const up = expected.filter((node) => node.running).length;
  const silent = nodes.reduce((total, node) => total + (node.running ? (node.silent ?? 0) : 0), 0);
  const listed = nodes.filter((node) => (region === "" || node.region === region) && matches(query, node.id, node.region, node.status));
  const node = nodes.find(({ id }) => id === opened);
  const regionPicker = (
    <select class="search" aria-label="Region" value={region} onChange={(event) => setRegion(event.currentTarget.value)}>
      <option value="">All regions</option>
      {regions.map((name) => (
        <option key={name} value={name}>
          {name}
        </option>
      ))}
    </select>
  );
  return (
    <>
      <Stats
        items={[
          ...objectives(mesh),
          {
            label: "Nodes up",
            value: `${up} of ${expected.length}`,
            note: `in ${plural(regions.length, "region")}`,
            tone: up < expected.length ? "bad" : undefined,
          },
          {
            label: "Listening sessions",
            value: count(sum(nodes, "listeners")),
            note: silent > 0 ? `${count(silent)} without audio` : placesOf(nodes),
            tone: silent + sum(nodes, "waiting") > 0 ? "bad" : undefined,
          },
          { label: "Live rooms", value: count(sum(nodes, "rooms")), note: plural(sum(nodes, "speakers"), "speaker") },
          { label: "Control log", value: mesh.log.available ? "Available" : "Unavailable", tone: mesh.log.available ? undefined : "bad" },
        ]}
      />
      <div class="overview">
        <Problems problems={mesh.problems} recent={mesh.recentProblems ?? []} open={open} />
        <Panel title="Regions and links" tools={regionPicker}>
          <Diagram nodes={nodes} links={regionLinks(nodes)} selected={region} select={setRegion} openNode={open} />
        </Panel>
        <Ranking
          totals={regions.map((name) => ({
            name,
            listeners: sum(
              nodes.filter((each) => each.region === name),
              "listeners",
            ),
          }))}
        />
      </div>
      <Panel title={region ? `Nodes in ${region}` : "Nodes"} tools={<Search label="Filter nodes" value={query} change={setQuery} />}>
        {listed.length === 0 ? (
          <Empty title="No nodes match the filter" />
        ) : (
          <p class="soft fine">Bars show the load. Select a node to see its links, or to drain it.</p>
        )}
        <div class="regions">
          {regions.map((name) => (
            <Region key={name} name={name} nodes={listed.filter((each) => each.region === name)} open={open} />
          ))}
        </div>
      </Panel>
      {node && <NodeDialog key={node.id} node={node} mesh={mesh} close={() => open("")} />}
    </>
  );
}

function Problems({ problems, recent, open }: { problems: MeshProblem[]; recent: RecentProblem[]; open: (node: string) => void }): JSX.Element {
  const [all, setAll] = useState(false);
  const critical = problems.filter((problem) => problem.severity === "critical").length;
  const warnings = problems.length - critical;
  const summary = (
    <div class="tools" role="status">
      {critical > 0 && <Badge tone="bad">{critical} critical</Badge>} {warnings > 0 && <Badge tone="warn">{plural(warnings, "warning")}</Badge>}
    </div>
  );
  return (
    <Panel title="Problems" tools={summary}>
      {problems.length === 0 ? (
        <div class="all-clear">
          <Check />
          <p>
            <strong>{recent.length > 0 ? "No problems now" : "No problems"}</strong>
            <span class="sub">The nodes, their links and the control log are healthy.</span>
          </p>
        </div>
      ) : (
        <ul class="problems">
          {problems.slice(0, all ? undefined : problemsShown).map(({ severity, kind, text, region, nodes = [] }) => (
            <li key={`${kind} ${region} ${nodes.join()}`} class={severity === "critical" ? "bad" : "warn"}>
              <div>
                <p>
                  <span class="hidden">{severity}: </span>
                  {text}
                </p>
                {nodes.slice(0, nodesLinked).map((id) => (
                  <button key={id} type="button" onClick={() => open(id)}>
                    {id}
                  </button>
                ))}
                {nodes.length > nodesLinked && <span class="soft fine">and {nodes.length - nodesLinked} more</span>}
              </div>
            </li>
          ))}
        </ul>
      )}
      {recent.length > 0 && <RecentProblems recent={recent.slice(0, all ? undefined : problemsShown)} />}
      {Math.max(problems.length, recent.length) > problemsShown && (
        <button type="button" class="plain slim more" onClick={() => setAll(!all)}>
          {all ? "Show fewer" : `Show all ${problems.length + recent.length}`}
        </button>
      )}
    </Panel>
  );
}

/** RecentProblems lists the last hour's failed joins, and the problems that have ended. */
function RecentProblems({ recent }: { recent: RecentProblem[] }): JSX.Element {
  return (
    <>
      <h3>In the last hour</h3>
      <ul class="problems">
        {recent.map(({ text, until }) => (
          <li key={text} class="idle">
            <p>
              {text} <span class="sub">Last seen {relative(until, Date.now())}</span>
            </p>
          </li>
        ))}
      </ul>
    </>
  );
}

/** Ranking shows the regions with the most listeners. */
function Ranking({ totals }: { totals: Array<{ name: string; listeners: number }> }): JSX.Element {
  const largest = [...totals].sort((a, b) => b.listeners - a.listeners).slice(0, regionsRanked);
  const most = Math.max(1, largest[0]?.listeners ?? 0);
  return (
    <Panel title={totals.length > regionsRanked ? "Regions with the most listeners" : "Listeners by region"}>
      <ol class="ranking">
        {largest.map(({ name, listeners }) => (
          <li key={name}>
            <span>{name}</span>
            <span class="meter-track">
              <span style={{ inlineSize: percent(listeners / most) }} />
            </span>
            <strong>{count(listeners)}</strong>
          </li>
        ))}
      </ol>
    </Panel>
  );
}

function Region({ name, nodes, open }: { name: string; nodes: NodeView[]; open: (node: string) => void }): JSX.Element | null {
  if (nodes.length === 0) return null;
  return (
    <div>
      <div class="region-head">
        <h3>{name}</h3>
        <span>
          {plural(sum(nodes, "listeners"), "listener")}, {placesOf(nodes)}
        </span>
      </div>
      <ul>
        {nodes.map((node) => (
          <li key={node.id}>
            <button type="button" class={`node-row ${node.tone}`} onClick={() => open(node.id)}>
              <span class="node-name">{node.id}</span>{" "}
              {node.tone === "good" ? <span class="node-listeners">{plural(node.listeners, "listener")}</span> : <Badge tone={node.tone}>{node.status}</Badge>}{" "}
              {node.running && (
                <>
                  <span class="hidden">Load </span>
                  <Meter share={node.load} tone={loadTone(node.load)} />
                </>
              )}
            </button>
          </li>
        ))}
      </ul>
    </div>
  );
}
