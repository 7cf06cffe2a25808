import type { JSX } from "preact";
import { useId, useState } from "preact/hooks";
import type { KnownUser, Report } from "../client/core/operator.ts";
import { useDraft } from "../ui/shared/draft.ts";
import { EvidencePanel } from "./evidence.tsx";
import { plural } from "./format.ts";
import { useSession } from "./hooks.ts";
import { answeredMeanwhile, BanButton, BanDialog, TakedownButton, TakedownDialog } from "./moderate.tsx";
import { usePages } from "./pages.tsx";
import { ActionDialog, Badge, Empty, Facts, Field, Loaded, RoomLink, Screen, Time, User } from "./parts.tsx";
import { Replay } from "./replay.tsx";

/** A report that has been open for this long is highlighted. */
const overdueMs = 3_600_000;

type Action = { kind: "answer" | "takedown" } | { kind: "ban"; user: KnownUser };

/** accusedOf returns the reported user, or the owner of a reported replay, or the owner and the host of a reported room. */
function accusedOf({ user, name = "", host, hostName = "", owner, subject, banned = false }: Report): Array<KnownUser & { role: string }> {
  if (user) return [{ user, name, banned, role: "User" }];
  const owners = owner ? [{ ...owner, role: "Owner" }] : [];
  if (owner && subject === "replay") return owners;
  return host ? [...owners, { user: host, name: hostName, banned, role: subject === "replay" ? "Owner" : "Host" }] : owners;
}

/** Reports is the moderation queue. */
export function Reports({ state }: { state: "open" | "answered" }): JSX.Element {
  const { api } = useSession();
  const [polled, more] = usePages(`reports ${state}`, (cursor) => api.reports(state, cursor));
  const [action, setAction] = useState<(Action & { report: Report }) | null>(null);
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
            reports.map((report) => <ReportCard key={report.id} report={report} act={(next) => setAction({ ...next, report })} />)
          )
        }
      </Loaded>
      {more}
      {action?.kind === "answer" && <AnswerDialog report={action.report} close={close} />}
      {action?.kind === "takedown" && <TakedownDialog room={action.report.room} report={action.report} close={close} />}
      {action?.kind === "ban" && <BanDialog user={action.user} report={action.report} close={close} />}
    </Screen>
  );
}

function ReportCard({ report, act }: { report: Report; act: (action: Action) => void }): JSX.Element {
  const { clock } = useSession();
  const id = useId();
  const accused = accusedOf(report);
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
          {accused.map(
            ({ banned, role }) =>
              banned && (
                <Badge key={role} tone="bad">
                  {role} is banned
                </Badge>
              ),
          )}
          <Badge tone={overdue ? "warn" : "idle"}>
            Sent <Time at={report.at} />
          </Badge>
        </div>
      </div>
      <Subject report={report} />
      {report.note && <blockquote dir="auto">{report.note}</blockquote>}
      {report.recorded && <Replay room={report.room} />}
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
        <button type="button" class={report.open ? "primary" : "plain"} onClick={() => act({ kind: "answer" })}>
          {report.open ? "Answer…" : "Change the answer…"}
        </button>
        {(report.roomState === "live" || report.roomState === "scheduled") && (
          <a class="plain" href={`#/rooms/${report.room}`}>
            Inspect the room
          </a>
        )}
        {report.recorded && <TakedownButton open={() => act({ kind: "takedown" })} />}
        {accused.map((user) => !user.banned && <BanButton key={user.role} user={user} open={() => act({ kind: "ban", user })} />)}
      </div>
    </article>
  );
}

function Subject({ report }: { report: Report }): JSX.Element {
  const room = report.room && <RoomLink id={report.room} title={report.title} detail={report.roomState} />;
  const label = { replay: "Reported replay", host: "Reported host page", user: "Reported user", room: "Reported room" };
  return (
    <Facts
      items={{
        [label[report.subject ?? (report.user ? "user" : "room")]]: report.user ? <User id={report.user} name={report.name} /> : room,
        "In the room": report.user && room,
        ...Object.fromEntries(accusedOf(report).map(({ user, name, role }) => [role, !report.user && <User id={user} name={name} />])),
        "Reported by": report.by === "anonymous" ? "A visitor, who receives no answer" : <User id={report.by} name={report.byName} />,
      }}
    />
  );
}

function AnswerDialog({ report, close }: { report: Report; close: () => void }): JSX.Element {
  const { api } = useSession();
  const [{ answer }, change, discard] = useDraft(`answer ${report.id}`, () => ({ answer: report.answer ?? "" }));
  const [replace, setReplace] = useState(false);
  const run = async () => {
    try {
      await api.answer(report, answer.trim(), replace);
    } catch (error) {
      if (answeredMeanwhile(error)) setReplace(true);
      throw error;
    }
    return "The report was answered.";
  };
  return (
    <ActionDialog title="Answer the report" confirm={replace ? "Replace that answer" : "Send the answer"} run={run} discard={discard} close={close}>
      <p class="soft">
        This closes the report. <bdi translate={false}>{report.byName || "The reporter"}</bdi> sees your answer, but not your name.
      </p>
      <Field label="Answer (optional)" value={answer} change={(answer) => change({ answer })} />
    </ActionDialog>
  );
}
