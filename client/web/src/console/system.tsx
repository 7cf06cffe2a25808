import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { ControlLog, Mesh, MeshNode, Recording, Webhook } from "../client/core/operator.ts";
import { Problem } from "../client/core/problem.ts";
import { bytes, count, duration, millis, none, plural, sentence } from "./format.ts";
import type { Tone } from "./health.ts";
import type { Polled } from "./hooks.ts";
import { usePoll, useSession } from "./hooks.ts";
import { usePages } from "./pages.tsx";
import type { Column } from "./parts.tsx";
import { ActionDialog, Badge, Empty, Loaded, Panel, RoomLink, Screen, Table, Time } from "./parts.tsx";
import { Services } from "./services.tsx";
import { Space } from "./space.tsx";

const webhooksIntervalMs = 5_000;
/** Listing the recordings queries every node and the bucket, so it is repeated less often. */
const recordingsIntervalMs = 60_000;
const certificatesShown = 6;
const dayMs = 86_400_000;

/** System shows the health of the control log, the outside services, the certificates, the webhooks and the recordings. */
export function System({ polled }: { polled: Polled<Mesh> }): JSX.Element {
  return (
    <Screen title="System" lead="The control log, outside services, certificates, webhooks and recordings.">
      <Loaded polled={polled} what="the mesh">
        {(mesh) => (
          <>
            <Log log={mesh.log} />
            <Space />
            <Services mesh={mesh} />
            <Certificates mesh={mesh} />
          </>
        )}
      </Loaded>
      <Webhooks />
      <Recordings />
    </Screen>
  );
}

const memberColumns: Array<Column<ControlLog["members"][number]>> = [
  {
    name: "Member",
    cell: ({ name, peer }) => (
      <>
        {name || "Not started"}
        <span class="sub">{peer}</span>
      </>
    ),
  },
  { name: "Role", cell: ({ leader, learner }) => (leader ? "Leader" : learner ? "Learner" : "Voter") },
  { name: "Status", cell: ({ answers }) => <Badge tone={answers ? "good" : "bad"}>{answers ? "Responding" : "No response"}</Badge> },
  { name: "Database", kind: "number", cell: (member) => (member.bytes ? bytes(member.bytes) : none) },
];

function Log({ log }: { log: ControlLog }): JSX.Element {
  const voters = log.members.filter((member) => !member.learner);
  const responding = voters.filter((member) => member.answers).length;
  return (
    <Panel title="Control log" tools={<Badge tone={log.available ? "good" : "bad"}>{log.available ? "Available" : "Unavailable"}</Badge>}>
      {!log.available && <p class="notice bad">This node cannot write to the control log. Live rooms continue, but new rooms cannot be opened.</p>}
      <p class="soft">
        {log.external && "The log is stored in your own etcd cluster. "}
        {voters.length > 0 && `Voting members that respond: ${responding} of ${voters.length}. The log needs ${Math.floor(voters.length / 2) + 1}.`}
      </p>
      {log.members.length > 0 && (
        <Table label="Members of the control log" columns={memberColumns} rows={log.members} id={(member) => member.peer + member.name} />
      )}
    </Panel>
  );
}

type Certificate = MeshNode["certificates"][number] & { node: string };

function Certificates({ mesh }: { mesh: Mesh }): JSX.Element {
  const { clock } = useSession();
  const [all, setAll] = useState(false);
  const rows = mesh.nodes
    .flatMap((node) => node.certificates.map((each) => ({ ...each, node: node.id })))
    .sort((a, b) => Date.parse(a.expires) - Date.parse(b.expires));
  const unknown = mesh.nodes.filter((node) => node.answer !== "ok" && node.state !== "left").length;
  const status = ({ issued, expires }: Certificate) => {
    const left = Date.parse(expires) - clock.now;
    // This is the rule of node/feature/operator/overview: a short-lived certificate is late only when its automatic renewal is overdue.
    const margin = Math.min(14 * dayMs, issued ? (Date.parse(expires) - Date.parse(issued)) / 6 : Infinity);
    return left <= 0 ? <Badge tone="bad">Expired</Badge> : left < margin ? <Badge tone="warn">Expires soon</Badge> : <Badge tone="good">Valid</Badge>;
  };
  const columns: Array<Column<Certificate>> = [
    { name: "Node", cell: (each) => each.node },
    { name: "Used for", cell: (each) => (each.kind === "web" ? "HTTPS" : "Mesh links") },
    { name: "Status", cell: status },
    { name: "Expires", kind: "number", cell: (each) => <Time at={each.expires} /> },
  ];
  return (
    <Panel title="Certificates">
      {unknown > 0 && <p class="soft">{plural(unknown, "node")} did not report certificates.</p>}
      {rows.length === 0 ? (
        <Empty title="No certificates were reported" />
      ) : (
        <Table
          label="Certificates, by expiry"
          columns={columns}
          rows={rows.slice(0, all ? undefined : certificatesShown)}
          id={(each, i) => `${each.node} ${i}`}
        />
      )}
      {rows.length > certificatesShown && (
        <button type="button" class="plain slim more" onClick={() => setAll(!all)}>
          {all ? "Show fewer" : `Show all ${rows.length}`}
        </button>
      )}
    </Panel>
  );
}

const webhookStates: Record<Webhook["state"], [Tone, string]> = {
  new: ["idle", "Nothing sent yet"],
  ok: ["good", "Delivering"],
  failing: ["bad", "Failing"],
  ended: ["warn", "Disabled by the receiver"],
};

function Webhooks(): JSX.Element {
  const { api, clock } = useSession();
  const polled = usePoll("webhooks", webhooksIntervalMs, () => api.webhooks());
  const [action, setAction] = useState<{ kind: "test" | "retry"; hook: Webhook } | null>(null);
  const close = () => setAction(null);
  const test = async (hook: Webhook) => {
    const { accepted, seconds, reason = "" } = await api.testWebhook(hook.id);
    if (!accepted) throw new Problem(0, `The endpoint did not accept the message. ${sentence(reason)}`);
    return `The endpoint accepted the message in ${millis(seconds * 1000)}.`;
  };
  const retry = async (hook: Webhook) => {
    await api.retryWebhook(hook.id);
    return "Pending messages are being retried.";
  };
  const columns: Array<Column<Webhook>> = [
    {
      name: "Endpoint",
      cell: ({ id, url, format, events, reason }) => (
        <>
          {url} <code>{id}</code>
          {format && <span class="sub">Announcements in the {format} format</span>}
          <span class="sub">{reason ? sentence(reason) : (events?.join(", ") ?? "All events")}</span>
        </>
      ),
    },
    {
      name: "Status",
      cell: ({ state, since }) => (
        <>
          <Badge tone={webhookStates[state][0]}>{webhookStates[state][1]}</Badge>
          {since && <span class="sub">for {duration((clock.now - Date.parse(since)) / 1000)}</span>}
        </>
      ),
    },
    { name: "Rooms waiting", kind: "number", cell: (hook) => count(hook.waiting) },
    {
      name: "Actions",
      kind: "actions",
      cell: (hook) => (
        <span class="tools">
          {(hook.state === "failing" || hook.state === "ended") && (
            <button type="button" class="plain slim" onClick={() => setAction({ kind: "retry", hook })}>
              Retry…
            </button>
          )}
          <button type="button" class="plain slim" onClick={() => setAction({ kind: "test", hook })}>
            Test…
          </button>
        </span>
      ),
    },
  ];
  return (
    <Panel title="Webhooks">
      <Loaded polled={polled} what="the webhooks">
        {(hooks) =>
          hooks.length === 0 ? (
            <Empty title="No webhooks">Add endpoints in the configuration or through the API.</Empty>
          ) : (
            <Table label="Webhooks" columns={columns} rows={hooks} id={(hook) => hook.id} />
          )
        }
      </Loaded>
      {action?.kind === "test" && (
        <ActionDialog title="Test the webhook" confirm="Send a test message" run={() => test(action.hook)} close={close}>
          <p class="soft">
            This sends {action.hook.format ? "a test announcement" : "one signed message of type “test”"} to {action.hook.url}.
          </p>
        </ActionDialog>
      )}
      {action?.kind === "retry" && (
        <ActionDialog title="Retry the webhook" confirm="Retry now" run={() => retry(action.hook)} close={close}>
          <p class="soft">This sends the pending messages to {action.hook.url} immediately.</p>
        </ActionDialog>
      )}
    </Panel>
  );
}

const recordingStates: Record<string, [Tone, string]> = {
  ok: ["good", "Stored"],
  live: ["good", "Recording"],
  single: ["warn", "Only one copy"],
  incomplete: ["warn", "Incomplete"],
  damaged: ["bad", "Damaged"],
  unavailable: ["bad", "Unavailable"],
  deleting: ["idle", "Being deleted"],
};

const recordingColumns: Array<Column<Recording>> = [
  { name: "Room", cell: ({ room, title }) => <RoomLink id={room} title={title} /> },
  {
    name: "Status",
    cell: ({ state }) => {
      const [tone, text] = recordingStates[state] ?? ["idle", state.charAt(0).toUpperCase() + state.slice(1)];
      return <Badge tone={tone}>{text}</Badge>;
    },
  },
  { name: "Ended", cell: ({ endedAt }) => (endedAt ? <Time at={endedAt} /> : none) },
  { name: "Size", cell: (recording) => bytes(recording.bytes) },
  {
    name: "Copies",
    kind: "text",
    cell: ({ nodes, bucket, unreachable }) => (
      <>
        {[...nodes, ...(bucket ? ["the bucket"] : [])].join(", ") || none}
        {unreachable && <span class="sub">No response from {unreachable.join(", ")}</span>}
      </>
    ),
  },
];

function Recordings(): JSX.Element {
  const { api } = useSession();
  const [polled, more] = usePages("recordings", (cursor) => api.recordings(cursor), { intervalMs: recordingsIntervalMs });
  return (
    <Panel title="Recordings">
      <Loaded polled={polled} what="the recordings">
        {(rows) =>
          rows.length === 0 ? (
            <Empty title="No recordings">Rooms that their hosts record appear here.</Empty>
          ) : (
            <Table label="Recordings" columns={recordingColumns} rows={rows} id={(row) => row.room} />
          )
        }
      </Loaded>
      {more}
    </Panel>
  );
}
