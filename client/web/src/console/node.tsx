import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Mesh } from "../client/core/operator.ts";
import { count, loss, millis, plural } from "./format.ts";
import type { NodeView } from "./health.ts";
import { loadTone, linkTone } from "./health.ts";
import { useSession } from "./hooks.ts";
import { byName } from "./layout.ts";
import { ActionDialog, Badge, Dialog, Facts, Meter, Time } from "./parts.tsx";

interface Props {
  node: NodeView;
  mesh: Mesh;
  close: () => void;
}

/** NodeDialog shows one node, and offers the action that its state allows. */
export function NodeDialog({ node, mesh, close }: Props): JSX.Element {
  const [Confirmation, confirm] = useState<((props: Props) => JSX.Element) | null>(null);
  if (Confirmation) return <Confirmation node={node} mesh={mesh} close={close} />;
  const load = {
    "Listening sessions": count(node.listeners),
    "Free places": count(node.free ?? 0),
    "Waiting in line": count(node.waiting ?? 0),
    Speakers: count(node.speakers),
    Load: <Meter share={node.load} tone={loadTone(node.load)} />,
    "Home of": plural(node.rooms, "room"),
    Started: node.startedAt && <Time at={node.startedAt} />,
    "Drain deadline": node.drainUntil && <Time at={node.drainUntil} />,
  };
  return (
    <Dialog title={node.id} close={close}>
      {mesh.problems
        .filter((problem) => problem.nodes?.includes(node.id))
        .map(({ severity, text }) => (
          <p key={text} class={`notice ${severity === "critical" ? "bad" : "warn"}`}>
            {text}
          </p>
        ))}
      <Facts
        items={{
          Status: <Badge tone={node.tone}>{node.status}</Badge>,
          Region: node.region,
          Role: roleOf(node),
          [node.stopped ? "Stopped" : "Went missing"]: node.missingSince && <Time at={node.missingSince} />,
          ...(node.running && load),
          Version: node.version,
        }}
      />
      <Facts items={{ Address: node.url }} />
      {node.running && <Links node={node} />}
      <div class="actions">
        {node.state === "alive" && (
          <button type="button" class="plain danger-words" onClick={() => confirm(() => DrainDialog)}>
            Drain…
          </button>
        )}
        {node.state === "draining" && (
          <button type="button" class="plain" onClick={() => confirm(() => CancelDrainDialog)}>
            Cancel the drain…
          </button>
        )}
        {node.state === "dead" && (
          <button type="button" class="plain danger-words" onClick={() => confirm(() => ForgetDialog)}>
            Forget…
          </button>
        )}
        {(node.edge || node.ephemeral) && (
          <button type="button" class="plain danger-words" onClick={() => confirm(() => RevokeDialog)}>
            Revoke…
          </button>
        )}
      </div>
    </Dialog>
  );
}

function roleOf(node: NodeView): string {
  if (node.edge) return node.ephemeral ? "Autoscaled edge" : "Edge";
  if (node.control) return "Control node";
  return node.ephemeral ? "Autoscaled core node (trusted token)" : "Core node";
}

function Links({ node }: { node: NodeView }): JSX.Element {
  if (node.answer === "unsupported") return <p class="soft">The node does not report its links, because it is starting.</p>;
  if (node.answer !== "ok") return <p class="soft">The node did not report its links in time.</p>;
  if (node.links.length === 0) return <p class="soft">The node has no links. It opens them when they are needed.</p>;
  return (
    <table class="table links">
      <thead>
        <tr>
          <th scope="col">Link to</th>
          <th scope="col" data-kind="number">
            Round trip
          </th>
          <th scope="col" data-kind="number">
            Loss
          </th>
        </tr>
      </thead>
      <tbody>
        {[...node.links]
          .sort((a, b) => byName(a.peer, b.peer))
          .map((link) => (
            <tr key={link.peer}>
              <th scope="row">{link.peer}</th>
              {link.state === "up" ? (
                <>
                  <td data-kind="number">{millis(link.rttMs)}</td>
                  <td data-kind="number" class={`toned ${linkTone(link)}`}>
                    {loss(link.loss)}
                    {link.condition && ` (${link.condition})`}
                  </td>
                </>
              ) : (
                <td data-kind="number" colSpan={2}>
                  <Badge tone={linkTone(link)}>{link.state === "down" ? "Down" : "No recent packets"}</Badge>
                </td>
              )}
            </tr>
          ))}
      </tbody>
    </table>
  );
}

function DrainDialog({ node, mesh, close }: Props): JSX.Element {
  const { api } = useSession();
  const [force, setForce] = useState(false);
  const last = !mesh.nodes.some((other) => other.id !== node.id && other.state === "alive");
  const voters = mesh.log.members.filter((member) => !member.learner);
  const majorityLost = 2 * voters.filter((member) => member.answers && member.name !== node.id).length <= voters.length;
  const run = async () => {
    await api.drain(node.id, force);
    return `${node.id} is draining.`;
  };
  return (
    <ActionDialog title={`Drain ${node.id}?`} confirm="Drain the node" danger run={run} close={close}>
      <p class="soft">The node moves its listeners and rooms to other nodes, and then stops. The console cannot start it again.</p>
      {last && <p class="notice bad">No other node is available, so every room will be interrupted.</p>}
      {!last && node.id === mesh.node && <p class="notice warn">This node serves the console. You will have to continue on another node.</p>}
      {voters.some((member) => member.name === node.id) && (
        <p class={majorityLost ? "notice bad" : "notice warn"}>
          This node stores the control log.{" "}
          {majorityLost ? "Without it, the log has no majority, and no new rooms can be opened." : "The other members keep a majority without it."}
        </p>
      )}
      <label class="check">
        <input type="checkbox" checked={force} onChange={(event) => setForce(event.currentTarget.checked)} />
        <span>Stop even if it has the only copy of a recording</span>
      </label>
    </ActionDialog>
  );
}

function CancelDrainDialog({ node, close }: Props): JSX.Element {
  const { api } = useSession();
  const run = async () => {
    await api.cancelDrain(node.id);
    return `${node.id} accepts clients again.`;
  };
  return (
    <ActionDialog title={`Keep ${node.id} running?`} confirm="Keep it running" run={run} close={close}>
      <p class="soft">The node stops draining and accepts new clients again.</p>
    </ActionDialog>
  );
}

function ForgetDialog({ node, mesh, close }: Props): JSX.Element {
  const { api } = useSession();
  const run = async () => {
    await api.forget(node.id);
    return `${node.id} was removed from the list of nodes.`;
  };
  return (
    <ActionDialog title={`Forget ${node.id}?`} confirm="Forget the node" danger run={run} close={close}>
      <p class="soft">Do this if the node is gone permanently. It is removed from the list of nodes and its alert resolves. It can still rejoin later.</p>
      {mesh.log.members.some((member) => member.name === node.id) && (
        <p class="notice warn">
          This node stays a member of the control log, where it is listed as not responding. To remove it there too, run <code>rotunda remove {node.id}</code>.
        </p>
      )}
    </ActionDialog>
  );
}

function RevokeDialog({ node, close }: Props): JSX.Element {
  const { api } = useSession();
  const run = async () => {
    await api.revokeNode(node.id);
    return `${node.id} was revoked.`;
  };
  return (
    <ActionDialog title={`Revoke ${node.id}?`} confirm="Revoke the node" danger run={run} close={close}>
      <p class="soft">The other nodes disconnect it at once, and its clients move to other nodes. It can never rejoin with this ID.</p>
      {node.ephemeral && <p class="notice warn">Its join token stays valid. If the machine was stolen, replace the token too.</p>}
      {!node.edge && <p class="notice bad">This node has the mesh's secrets. If it was stolen, rotate them.</p>}
    </ActionDialog>
  );
}
