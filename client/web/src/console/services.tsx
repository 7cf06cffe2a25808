import type { JSX } from "preact";
import type { Dependency, Mesh, MeshNode } from "../client/core/operator.ts";
import { none, sentence } from "./format.ts";
import type { Column } from "./parts.tsx";
import { Badge, Empty, Panel, Table, Time } from "./parts.tsx";

/** A Row is one service with the nodes that see it in the same state. It has the latest of their results. */
type Row = Dependency & { nodes: string[] };

const kinds: Record<string, string> = { acme: "Certificate authority", etcd: "etcd", push: "Push service", "sign-in": "Sign-in provider" };

const latest = (a?: string, b?: string): string | undefined => (!a || (b && Date.parse(b) > Date.parse(a)) ? b : a);

function rowsOf(nodes: MeshNode[]): Row[] {
  const rows = new Map<string, Row>();
  for (const node of nodes) {
    for (const each of node.dependencies ?? []) {
      const key = [each.kind, each.name, each.failingSince && each.cause].join(" ");
      const row = rows.get(key) ?? { ...each, nodes: [] };
      const failed = latest(row.lastFailure, each.lastFailure) === row.lastFailure ? row : each;
      rows.set(key, { ...failed, lastSuccess: latest(row.lastSuccess, each.lastSuccess), nodes: [...row.nodes, node.id] });
    }
  }
  return [...rows.values()].sort((a, b) => Number(!a.failingSince) - Number(!b.failingSince) || a.kind.localeCompare(b.kind));
}

const columns: Array<Column<Row>> = [
  {
    name: "Service",
    cell: ({ kind, name }) => (
      <>
        {kinds[kind] ?? kind.charAt(0).toUpperCase() + kind.slice(1)}
        <span class="sub">{name}</span>
      </>
    ),
  },
  {
    name: "Status",
    cell: ({ failingSince, lastSuccess, lastFailure, nodes }) => (
      <>
        {failingSince ? (
          <Badge tone="bad">Failing</Badge>
        ) : latest(lastSuccess, lastFailure) === lastSuccess ? (
          <Badge tone="good">Working</Badge>
        ) : (
          <Badge tone="idle">Not tried since</Badge>
        )}
        <span class="sub">{nodes.length > 3 ? `${nodes.length} nodes` : nodes.join(", ")}</span>
      </>
    ),
  },
  { name: "Last success", cell: ({ lastSuccess }) => (lastSuccess ? <Time at={lastSuccess} /> : none) },
  {
    name: "Last error",
    kind: "text",
    cell: ({ lastFailure, cause = "", error = "", remedy }) =>
      lastFailure ? (
        <>
          <Time at={lastFailure} />: {cause}
          <span class="sub">
            {sentence(error)} {remedy && sentence(remedy)}
          </span>
        </>
      ) : (
        none
      ),
  },
];

/** Services lists the outside services that the nodes depend on, the failing ones first. */
export function Services({ mesh }: { mesh: Mesh }): JSX.Element {
  const rows = rowsOf(mesh.nodes);
  return (
    <Panel title="Outside services">
      {rows.length === 0 ? (
        <Empty title="No outside service has been used yet" />
      ) : (
        <Table label="Outside services" columns={columns} rows={rows} id={(row) => `${row.kind} ${row.name} ${row.nodes[0]}`} />
      )}
    </Panel>
  );
}
