import type { JSX } from "preact";
import type { AuditEntry } from "../client/core/operator.ts";
import { absolute, none } from "./format.ts";
import { useSession } from "./hooks.ts";
import { usePages } from "./pages.tsx";
import type { Column } from "./parts.tsx";
import { Badge, Empty, Loaded, RoomLink, Screen, Table } from "./parts.tsx";

const actions: Record<string, string> = {
  answerReport: "Answered a report",
  banEverywhere: "Banned a user",
  unbanEverywhere: "Lifted a ban",
  endRoom: "Ended a room",
  listenIn: "Listened to a room",
  readEvidence: "Opened a report's evidence",
  playEvidence: "Played a report's audio",
  downloadRecording: "Opened a private replay",
  takeDownReplay: "Took a replay down",
  drainNode: "Drained a node",
  cancelDrain: "Cancelled a drain",
  forgetNode: "Forgot a node",
  revokeNode: "Revoked a node",
};

/** describe names an action. One that is not listed above is spelled out: "testWebhook" becomes "Test webhook". */
function describe(action: string): string {
  return actions[action] ?? action.charAt(0).toUpperCase() + action.slice(1).replaceAll(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

function Subject({ entry: { user, userName, room, roomTitle, target } }: { entry: AuditEntry }): JSX.Element {
  if (!user && !room) return <>{target || none}</>;
  return (
    <>
      {user && (
        <>
          <bdi translate={false}>{userName || user}</bdi>
          <span class="sub">{userName && user}</span>
        </>
      )}
      {room && <RoomLink id={room} title={roomTitle} />}
    </>
  );
}

const columns: Array<Column<AuditEntry>> = [
  {
    name: "Action",
    cell: ({ action, unconfirmed, detail }) => (
      <>
        {describe(action)} {unconfirmed && <Badge tone="warn">Outcome unknown</Badge>}
        {detail && (
          <span class="sub">
            <bdi>{detail}</bdi>
          </span>
        )}
      </>
    ),
  },
  { name: "Subject", kind: "text", cell: (entry) => <Subject entry={entry} /> },
  {
    name: "Operator",
    cell: ({ by, byName, address }) => (
      <>
        <bdi translate={false}>{byName || by || "Admin port"}</bdi>
        <span class="sub">{byName ? by : address}</span>
      </>
    ),
  },
  { name: "Node", cell: ({ node }) => node },
  { name: "When", kind: "text", cell: ({ at }) => <time dateTime={at}>{absolute(at)}</time> },
];

/** Audit lists the actions of operators. */
export function Audit(): JSX.Element {
  const { api } = useSession();
  const [polled, more] = usePages("audit", (cursor) => api.audit(cursor));
  return (
    <Screen title="Audit log" lead="What operators have done in the console, through the API and with commands, newest first.">
      <div class="panel">
        <Loaded polled={polled} what="the audit log">
          {(entries) =>
            entries.length === 0 ? (
              <Empty title="No actions yet">Every action of an operator is recorded here.</Empty>
            ) : (
              <Table label="Audit log" columns={columns} rows={entries} id={(entry) => entry.id} />
            )
          }
        </Loaded>
        {more}
      </div>
    </Screen>
  );
}
