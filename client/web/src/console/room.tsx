import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { MeshNode, Trace } from "../client/core/operator.ts";
import { Back, Play, Stop } from "../ui/shared/icons.tsx";
import { Audience } from "./audience.tsx";
import { count, loss, millis, none } from "./format.ts";
import { lossTone } from "./health.ts";
import { usePoll, useSession } from "./hooks.ts";
import { BanDialog } from "./moderate.tsx";
import type { Column } from "./parts.tsx";
import { ActionDialog, Badge, Empty, Loaded, Panel, Screen, Stats, Table, User } from "./parts.tsx";
import type { Hop } from "./path.ts";
import { hops, uplink } from "./path.ts";
import { Player } from "./player.tsx";
import { EndDialog, NotLive } from "./room-actions.tsx";

const intervalMs = 3_000;
const roles: Record<string, string> = { host: "Host", cohost: "Co-host", speaker: "Speaker" };

type Speaker = NonNullable<Trace["stage"]>[number];

/**
 * Room shows one room's audience and the path of its audio, and lets the operator listen to the room or end it. others are the nodes that
 * can replace the console's.
 */
export function Room({ id, others }: { id: string; others: MeshNode[] }): JSX.Element {
  const { api } = useSession();
  const polled = usePoll(id, intervalMs, () => api.trace(id));
  const [dialog, setDialog] = useState<"listen" | "end" | null>(null);
  const [audio, setAudio] = useState("");
  const close = () => setDialog(null);
  const live = polled.data?.state === "live";
  const title = polled.data?.title || id;
  const listen = async () => {
    setAudio(await api.listen(id));
    return "";
  };
  const tools = live && (
    <>
      <button type="button" class="plain" onClick={() => (audio ? setAudio("") : setDialog("listen"))}>
        {audio ? (
          <>
            <Stop />
            Stop listening
          </>
        ) : (
          <>
            <Play />
            Listen in…
          </>
        )}
      </button>
      <button type="button" class="plain danger-words" onClick={() => setDialog("end")}>
        End room…
      </button>
    </>
  );
  return (
    <Screen
      title={title}
      lead={<code>{id}</code>}
      back={
        <a class="back" href="#/rooms">
          <Back />
          Live rooms
        </a>
      }
      tools={tools}
    >
      {live && audio && <Player room={id} url={audio} others={others} />}
      <Loaded polled={polled} what="the room">
        {(trace) =>
          live ? (
            <Path id={id} trace={trace} />
          ) : (
            <>
              <NotLive trace={trace} />
              {trace.state === "ended" && !trace.cancelled && <Audience id={id} />}
            </>
          )
        }
      </Loaded>
      {dialog === "listen" && (
        <ActionDialog title="Listen to this room?" confirm="Start listening" run={listen} close={close}>
          <p class="soft">You count as a listener, but the participants do not see your name. The audit log records that you listened.</p>
        </ActionDialog>
      )}
      {dialog === "end" && polled.data && <EndDialog trace={polled.data} close={close} />}
    </Screen>
  );
}

const Loss = ({ share }: { share: number | null }) => (share === null ? <>{none}</> : <span class={`toned ${lossTone(share)}`}>{loss(share)}</span>);
const delay = (ms: number | null) => (ms === null ? none : millis(ms));

function Path({ id, trace }: { id: string; trace: Trace }): JSX.Element {
  const path = hops(trace);
  const stage = trace.stage ?? [];
  const uplinkMs = Math.max(0, ...stage.filter((speaker) => speaker.live && !speaker.muted).map((speaker) => uplink(trace, speaker.user)?.ageMs ?? 0));
  const total = (hop: Hop) => (hop.ageMs === null ? null : uplinkMs + hop.ageMs + (hop.lastMileMs ?? 0));
  const longest = Math.max(0, ...path.map((hop) => total(hop) ?? 0));
  const columns: Array<Column<Hop>> = [
    { name: "Node", cell: (hop) => <HopName hop={hop} trace={trace} /> },
    { name: "Hop delay", kind: "number", cell: (hop) => delay(hop.addedMs) },
    { name: "Loss", kind: "number", cell: (hop) => <Loss share={hop.lost} /> },
    { name: "Sessions", kind: "number", cell: (hop) => count(hop.listeners) },
    { name: "Last mile", kind: "number", cell: (hop) => delay(hop.lastMileMs) },
    { name: "Client loss", kind: "number", cell: (hop) => <Loss share={hop.lastMileLost} /> },
    { name: "Total", kind: "number", cell: (hop) => <strong>{delay(total(hop))}</strong> },
    { name: "Timeline", kind: "actions", cell: (hop) => <Waterfall hop={hop} uplinkMs={uplinkMs} scaleMs={longest} /> },
  ];
  return (
    <>
      {!trace.complete && <p class="notice warn">Some nodes did not respond, so the path may be incomplete.</p>}
      {trace.failed && (
        <p class="notice bad">
          These nodes have a problem, and may have listeners who are not shown: {trace.failed.map(({ node, problem }) => `${node} (${problem})`).join(", ")}.
        </p>
      )}
      <Stats
        items={[
          { label: "Listeners", value: count(trace.listeners ?? path.reduce((sum, hop) => sum + hop.listeners, 0)) },
          { label: "Longest network delay", value: millis(longest) },
          { label: "Home", value: trace.home || none },
          { label: "Standby", value: trace.standby || "None" },
        ]}
      />
      <Audience id={id} />
      <Stage trace={trace} />
      <Channels trace={trace} />
      <Panel title="From the home to the listeners">
        {path.length === 0 ? <Empty title="No node carries this room yet" /> : <Table label="Hops" columns={columns} rows={path} id={(hop) => hop.node} />}
        <ul class="legend" aria-hidden="true">
          <li>
            <i class="bar-before" />
            Earlier hops
          </li>
          <li>
            <i class="bar-hop" />
            This hop
          </li>
          <li>
            <i class="bar-last" />
            Last mile to the listeners
          </li>
        </ul>
      </Panel>
    </>
  );
}

function HopName({ hop, trace }: { hop: Hop; trace: Trace }): JSX.Element {
  return (
    <span class={hop.depth > 0 ? "hop child" : "hop"} style={{ "--depth": hop.depth }}>
      <span>
        <span class="tools">
          {hop.node}
          {hop.node === trace.home && <Badge tone="good">Home</Badge>}
          {hop.node === trace.standby && <Badge tone="idle">Standby</Badge>}
          {hop.silent && <Badge tone="bad">No audio</Badge>}
        </span>
        <span class="sub">
          {hop.from ? `from ${[hop.from, ...hop.alsoFrom].join(" and ")}` : hop.node === trace.home ? "mixes the room" : "receives no program"}
        </span>
      </span>
    </span>
  );
}

function Waterfall({ hop, uplinkMs, scaleMs }: { hop: Hop; uplinkMs: number; scaleMs: number }): JSX.Element | null {
  if (hop.ageMs === null || scaleMs === 0) return null;
  const added = Math.min(hop.addedMs ?? 0, hop.ageMs);
  const parts = { "bar-before": uplinkMs + hop.ageMs - added, "bar-hop": added, "bar-last": hop.lastMileMs ?? 0 };
  return (
    <span class="waterfall" aria-hidden="true">
      {Object.entries(parts).map(([name, ms]) => (
        <span key={name} class={name} style={{ inlineSize: `${(100 * ms) / scaleMs}%` }} />
      ))}
    </span>
  );
}

function Stage({ trace }: { trace: Trace }): JSX.Element {
  const [banning, setBanning] = useState<Speaker | null>(null);
  const stage = trace.stage ?? [];
  const columns: Array<Column<Speaker>> = [
    { name: "Speaker", cell: (speaker) => <User id={speaker.user} name={speaker.name} /> },
    { name: "Role", cell: ({ role, language, bot }) => `${language ? `Interpreter (${language})` : (roles[role] ?? role)}${bot ? ", bot" : ""}` },
    { name: "Microphone", cell: ({ live, muted }) => <Badge tone={live && !muted ? "good" : "idle"}>{!live ? "Off" : muted ? "Muted" : "On"}</Badge> },
    { name: "Node", cell: (speaker) => speaker.node || none },
    { name: "Delay to home", kind: "number", cell: (speaker) => delay(uplink(trace, speaker.user)?.ageMs ?? null) },
    { name: "Loss", kind: "number", cell: (speaker) => <Loss share={uplink(trace, speaker.user)?.lost ?? null} /> },
    {
      name: "Actions",
      kind: "actions",
      cell: (speaker) => (
        <button type="button" class="plain slim" onClick={() => setBanning(speaker)}>
          Ban
          <span class="hidden" translate={false}>
            {" "}
            {speaker.name}
          </span>
          …
        </button>
      ),
    },
  ];
  return (
    <Panel title="From the speakers to the home">
      {stage.length === 0 ? <Empty title="No one is on stage" /> : <Table label="Speakers" columns={columns} rows={stage} id={(speaker) => speaker.user} />}
      {banning && <BanDialog user={banning} close={() => setBanning(null)} />}
    </Panel>
  );
}

function Channels({ trace: { channels = [], stage } }: { trace: Trace }): JSX.Element | null {
  const nameOf = (id: string) => stage?.find(({ user }) => user === id)?.name ?? ""; // an interpreter may be off stage
  const columns: Array<Column<(typeof channels)[number]>> = [
    { name: "Language", cell: ({ language }) => language },
    {
      name: "Interpreters",
      cell: ({ interpreters }) => (interpreters.length === 0 ? none : interpreters.map((id) => <User key={id} id={id} name={nameOf(id)} />)),
    },
    { name: "Listeners", kind: "number", cell: ({ listeners }) => count(listeners) },
  ];
  if (channels.length === 0) return null;
  return (
    <Panel title="Interpretation channels">
      <Table label="Channels" columns={columns} rows={channels} id={({ language }) => language} />
    </Panel>
  );
}
