import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { segment } from "../../client/core/calls.ts";
import type { Question } from "../../client/core/questions.ts";
import { count, text } from "../../text/text.ts";
import { identifiable } from "../room/identifiable.ts";
import { ReportForm } from "../room/report.tsx";
import { useApp, useNow } from "../shared/hooks.ts";
import { Flag, icon } from "../shared/icons.tsx";
import { Action, Actions, questionsOf, RemoveAction, useAction } from "./actions.tsx";
import type { StatusProps } from "../room/sheets.ts";
import { shownName } from "../shared/names.ts";

const Up = icon("M6 14.5l6-6 6 6");

/** For how long after the user has touched the list its order stays as it is. */
const holdMs = 4_000;

type Props = StatusProps & { hosts: boolean };

/** QuestionList shows questions. They do not change places under the user's finger. */
export function QuestionList({ questions, ...props }: Props & { questions: readonly Question[] }): JSX.Element {
  const [reported, report] = useState<string | null>(null);
  const touched = useRef(-Infinity);
  const places = useRef(new Map<string, number>());
  useNow(holdMs);
  const place = ({ id }: Question) => places.current.get(id) ?? places.current.size;
  const shown = performance.now() - touched.current < holdMs ? questions.slice().sort((a, b) => place(a) - place(b)) : questions;
  places.current = new Map(shown.map(({ id }, i) => [id, i]));
  const touch = () => void (touched.current = performance.now());
  return (
    <>
      <ul class="questions-list" onPointerDown={touch} onPointerMove={touch} onFocusIn={touch}>
        {shown.map((question) => (
          <Row key={question.id} {...props} question={question} report={() => report(question.id)} />
        ))}
      </ul>
      {reported && (
        <ReportForm
          title={text.questions.report}
          subject={reported}
          report={(body) => props.session.api.send("POST", `/questions/${segment(reported)}/reports`, body)}
          close={() => report(null)}
        />
      )}
    </>
  );
}

function Row(props: Props & { question: Question; report: () => void }): JSX.Element {
  const { session, view, hosts, question, report } = props;
  const about = `question-${question.id}`;
  const current = view.questions?.current?.id === question.id;
  return (
    <li class="question" aria-current={current}>
      <div class="question-words">
        <p id={about} class="question-text" dir="auto">
          {question.text}
        </p>
        <p class="soft fine question-facts">
          <Author {...props} />
          {question.newGuest && <span class="tag">{text.queue.newGuest}</span>}
          {current && <span class="tag">{text.questions.current}</span>}
          {!hosts && question.status === "pending" && <span class="tag">{text.questions.waiting}</span>}
          {!hosts && question.own && <Remove {...props} about={about} />}
          {!question.own && identifiable(session) && (
            <button
              type="button"
              class="round quiet"
              aria-label={text.questions.report}
              title={text.questions.report}
              aria-describedby={about}
              onClick={report}
            >
              <Flag />
            </button>
          )}
        </p>
        {hosts && <Moderate {...props} about={about} />}
      </div>
      {question.status !== "pending" && <Vote {...props} about={about} />}
    </li>
  );
}

/** Author shows who asked. For a host, it opens the author's sheet, where they can warn or ban. */
function Author({ view, open, question: { user, name, anonymous } }: Props & { question: Question }): JSX.Element {
  const app = useApp();
  if (!name && !user) return <span>{text.questions.anonymous}</span>;
  const shown = shownName(name);
  const label = <bdi translate={false}>{shown}</bdi>;
  const choose = () => {
    if (name) app.names.set(user!, name);
    open({ is: "person", person: { user: user!, name: shown } });
  };
  return (
    <>
      {user && view.state !== "ended" ? (
        <button type="button" class="link soft" aria-haspopup="dialog" onClick={choose}>
          {label}
        </button>
      ) : (
        label
      )}
      {anonymous && <span class="tag">{text.questions.nameHidden}</span>}
    </>
  );
}

function Moderate(props: Props & { question: Question; about: string }): JSX.Element {
  const { session, view, question, about } = props;
  const { id, status, user = "" } = question;
  const questions = questionsOf(session);
  const live = view.state === "live";
  const current = view.questions?.current?.id === id;
  const approve = status === "pending" && view.state !== "ended" && { label: text.queue.approveShort, work: () => questions.approve(id) };
  const show = live && !current && { label: view.questions?.current ? text.questions.showNext : text.questions.show, work: () => questions.show(id) };
  const answer = live && (status === "approved" || current) && { label: text.questions.answer, work: () => questions.answer(id) };
  const main = approve || (status !== "answered" && show) || answer;
  return (
    <Actions main={main} about={about}>
      {[show, answer].map((action) => action && action !== main && <Action key={action.label} about={about} {...action} />)}
      {current && <Action about={about} label={text.questions.hide} work={() => questions.show(null)} />}
      {live && status !== "pending" && !view.participants[user] && !view.invitations[user] && (
        <Action about={about} label={text.person.invite} work={() => questions.invite(id)} done={text.questions.invited} />
      )}
      <Remove {...props} />
    </Actions>
  );
}

/** Remove asks for confirmation, except when a host rejects a pending question. */
function Remove({ session, hosts, question, about }: Props & { question: Question; about: string }): JSX.Element {
  const work = () => questionsOf(session).remove(question.id);
  return hosts && question.status === "pending" ? (
    <Action about={about} label={text.questions.remove} work={work} />
  ) : (
    <RemoveAction about={about} work={work} />
  );
}

function Vote({ session, view, question, about }: Props & { question: Question; about: string }): JSX.Element {
  const [busy, run] = useAction();
  const open = question.status === "approved" && view.state !== "ended" && view.questions?.policy !== "off" && identifiable(session);
  const vote = () => busy || void run(() => questionsOf(session).vote(question.id, !question.voted));
  return (
    <button
      type="button"
      class="question-vote"
      disabled={!open}
      aria-busy={busy}
      aria-pressed={question.voted === true}
      aria-describedby={about}
      onClick={vote}
    >
      <Up />
      <span class="hidden">{text.questions.vote} </span>
      {count(question.votes)}
    </button>
  );
}
