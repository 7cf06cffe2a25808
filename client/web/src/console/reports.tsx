import type { JSX } from "preact";
import { useId, useState } from "preact/hooks";
import type { Report } from "../client/core/operator.ts";
import { marked } from "../text/marks.ts";
import { Problem } from "../client/core/problem.ts";
import { EvidencePanel } from "./evidence.tsx";
import { plural } from "./format.ts";
import { useSession } from "./hooks.ts";
import { usePages } from "./pages.tsx";
import { ActionDialog, Badge, Empty, Facts, Field, Loaded, Screen, Time, User } from "./parts.tsx";
import { explain } from "./session.ts";

/** A report that has been open for this long is highlighted. */
const overdueMs = 3_600_000;

type Action = "answer" | "ban" | "takedown";

/** Reports is the moderation queue. */
export function Reports({ state }: { state: "open" | "answered" }): JSX.Element {
  const { api } = useSession();
  const [polled, more] = usePages(`reports ${state}`, (cursor) => api.reports(state, cursor));
  const [action, setAction] = useState<{ kind: Action; report: Report } | null>(null);
  const close = () => setAction(null);
  const tabs = (
    <nav class="segments" aria-label="Report state">
      <a href="#/reports" aria-current={state === "open" ? "page" : undefined}>
        Open
      </a>
      <a href="#/reports/answered" aria-current={state === "answered" ? "page" : undefined}>
        Answered
      </a>
    </nav>
  );
  return (
    <Screen
      title="Reports"
      lead={
        state === "open"
          ? "What users have reported: danger first, and then the oldest. The reporter sees your answer."
          : "Reports that an operator has answered, newest first."
      }
      tools={tabs}
    >
      <Loaded polled={polled} what="the reports">
        {(reports) =>
          reports.length === 0 ? (
            <div class="panel">
              {state === "open" ? (
                <Empty title="No open reports">New reports appear here as soon as users send them.</Empty>
              ) : (
                <Empty title="No answered reports">Reports are kept for 90 days.</Empty>
              )}
            </div>
          ) : (
            reports.map((report) => <ReportCard key={report.id} report={report} act={(kind) => setAction({ kind, report })} />)
          )
        }
      </Loaded>
      {more}
      {action?.kind === "answer" && <AnswerDialog report={action.report} close={close} />}
      {action?.kind === "takedown" && <TakedownDialog report={action.report} close={close} />}
      {action?.kind === "ban" && <BanDialog report={action.report} close={close} />}
    </Screen>
  );
}

function ReportCard({ report, act }: { report: Report; act: (kind: Action) => void }): JSX.Element {
  const { clock } = useSession();
  const id = useId();
  const overdue = report.open && clock.now - Date.parse(report.at) > overdueMs;
  return (
    <article class="panel report" aria-labelledby={id}>
      <div class="panel-head">
        <h2 id={id}>
          <bdi>{report.reason}</bdi>
        </h2>
        <div class="tools">
          {report.danger && <Badge tone="bad">Someone is in danger</Badge>}
          {report.related > 0 && <Badge tone="warn">{plural(report.related, "related report")}</Badge>}
          {report.banned && <Badge tone="bad">{report.user ? "User" : "Host"} is banned</Badge>}
          <Badge tone={overdue ? "warn" : "idle"}>
            Sent <Time at={report.at} />
          </Badge>
        </div>
      </div>
      <Subject report={report} />
      {report.note && <blockquote dir="auto">{report.note}</blockquote>}
      <EvidencePanel report={report} />
      {report.closedAt && (
        <p>
          <span class="sub">
            Answered by <bdi translate={false}>{report.answeredByName || report.answeredBy}</bdi> <Time at={report.closedAt} />
          </span>
          <bdi>{report.answer || "Closed without a message."}</bdi>
        </p>
      )}
      <div class="actions">
        <button type="button" class={report.open ? "primary" : "plain"} onClick={() => act("answer")}>
          {report.open ? "Answer…" : "Change the answer…"}
        </button>
        {!report.user && report.roomState === "live" && (
          <a class="plain" href={`#/rooms/${report.room}`}>
            Inspect the room
          </a>
        )}
        {report.subject === "replay" && report.open && (
          <button type="button" class="plain danger-words" onClick={() => act("takedown")}>
            Take the replay down…
          </button>
        )}
        {report.user && !report.banned && (
          <button type="button" class="plain danger-words" onClick={() => act("ban")}>
            <span>
              Ban <bdi translate={false}>{report.name || report.user}</bdi>…
            </span>
          </button>
        )}
      </div>
    </article>
  );
}

function Subject({ report }: { report: Report }): JSX.Element {
  const room = report.room && (
    <>
      <a class="report-room" href={report.subject === "replay" ? `/r/${report.room}` : `#/rooms/${report.room}`}>
        <bdi>{report.title || report.room}</bdi>
      </a>
      <span class="sub">
        Hosted by <bdi translate={false}>{report.hostName || report.host}</bdi>
        {report.roomState && ` · ${report.roomState}`}
      </span>
    </>
  );
  const label = { replay: "Reported replay", host: "Reported host page", user: "Reported user", room: "Reported room" };
  return (
    <Facts
      items={{
        [label[report.subject ?? (report.user ? "user" : "room")]]: report.user ? <User id={report.user} name={report.name} /> : room,
        "In the room": report.user && room,
        "Reported by": report.by === "anonymous" ? "A visitor, who receives no answer" : <User id={report.by} name={report.byName} />,
      }}
    />
  );
}

/** TakedownDialog deletes the reported replay and answers the report. */
function TakedownDialog({ report, close }: { report: Report; close: () => void }): JSX.Element {
  const { api } = useSession();
  const [reason, setReason] = useState(report.reason);
  const [answer, setAnswer] = useState("Thank you. We have taken this replay down.");
  const run = async () => {
    await api.takeDown(report.room, reason.trim());
    try {
      await api.answer(report.id, answer.trim());
    } catch (error) {
      throw new Problem(0, `The replay was deleted, but the report is still open. ${explain(error)}`);
    }
    return "The replay was deleted, and the report was answered.";
  };
  return (
    <ActionDialog title="Take the replay down?" confirm="Delete the replay" danger run={run} close={close}>
      <p class="soft">This permanently deletes the recording on every node, and closes the report. Download it first if you may need it.</p>
      <Field label="Reason, for the audit log" value={reason} change={setReason} />
      <Field label="Answer to the reporter" value={answer} change={setAnswer} />
    </ActionDialog>
  );
}

function AnswerDialog({ report, close }: { report: Report; close: () => void }): JSX.Element {
  const { api } = useSession();
  const [answer, setAnswer] = useState(report.answer ?? "");
  const run = async () => {
    await api.answer(report.id, answer.trim());
    return "The report was answered.";
  };
  return (
    <ActionDialog title="Answer the report" confirm="Send the answer" run={run} close={close}>
      <p class="soft">
        This closes the report. <bdi translate={false}>{report.byName || "The reporter"}</bdi> sees your answer, but not your name.
      </p>
      <Field label="Answer (optional)" value={answer} change={setAnswer} />
    </ActionDialog>
  );
}

/** BanDialog bans the reported user. It also answers the report if that is still open. */
function BanDialog({ report, close }: { report: Report; close: () => void }): JSX.Element {
  const { api } = useSession();
  const [reason, setReason] = useState(report.reason);
  const [answer, setAnswer] = useState("Thank you. We have banned this user.");
  const name = report.name || report.user;
  const run = async () => {
    await api.ban(report.user ?? "", reason.trim());
    if (!report.open) return `${marked(name ?? "")} is banned.`;
    try {
      await api.answer(report.id, answer.trim());
    } catch (error) {
      throw new Problem(0, `The user is banned, but the report is still open. ${explain(error)}`);
    }
    return `${marked(name ?? "")} is banned, and the report was answered.`;
  };
  return (
    <ActionDialog
      title={
        <>
          Ban <bdi translate={false}>{name}</bdi>?
        </>
      }
      confirm={report.open ? "Ban and answer" : "Ban the user"}
      danger
      run={run}
      close={close}
    >
      <p class="soft">{banEffect}</p>
      <Field label="Reason for the ban" value={reason} change={setReason} />
      {report.open && <Field label="Answer to the reporter" value={answer} change={setAnswer} />}
    </ActionDialog>
  );
}

export const banEffect =
  "The user is disconnected from every room and cannot join again until you lift the ban. Rooms that they host pass to a successor. They see the reason.";
