// The current question and poll. This is all that loads for a listener who has not opened the panel.
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { CurrentQuestion, Poll } from "../../client/core/questions.ts";
import type { View } from "../../client/core/view.ts";
import { moderates } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { Action, Actions, questionsOf, useAction } from "./actions.tsx";
import { PollResults, pollStatus } from "./poll-options.tsx";

export function Spotlight({ session, view }: { session: Session; view: View }): JSX.Element {
  const question = view.questions?.current;
  return (
    <div class="spotlight">
      {question && <Current key={question.id} session={session} question={question} />}
      {view.poll && <CurrentPoll key={`poll ${view.poll.id}`} session={session} poll={view.poll} />}
    </div>
  );
}

function Current({ session, question }: { session: Session; question: CurrentQuestion }): JSX.Element {
  const app = useApp();
  const questions = questionsOf(session);
  useEffect(() => app.say(`${text.questions.current}: ${question.text}`), [question.id]);
  return (
    <section class="spotlight-card" aria-labelledby="current-question">
      <p class="soft fine">
        <span id="current-question">{text.questions.current}</span> · {question.name ? <bdi translate={false}>{question.name}</bdi> : text.questions.anonymous}
      </p>
      <p class="spotlight-text" dir="auto">
        {question.text}
      </p>
      {moderates(session.role) && (
        <Actions main={{ label: text.questions.answer, work: () => questions.answer(question.id) }} about="current-question">
          <Action label={text.person.invite} work={() => questions.invite(question.id)} done={text.questions.invited} />
          <Action label={text.questions.hide} work={() => questions.show(null)} />
        </Actions>
      )}
    </section>
  );
}

function CurrentPoll({ session, poll }: { session: Session; poll: Poll }): JSX.Element {
  const app = useApp();
  const questions = questionsOf(session);
  const joined = useStore(session.shown, (state) => state.joined);
  const hosts = moderates(session.role);
  const open = poll.closedAt === undefined;
  const [own, setOwn] = useState<Poll | null>(null); // the poll as this user may see it
  const [busy, run] = useAction();
  const summary = useRef<HTMLElement>(null);
  const card = useRef<HTMLDetailsElement>(null);
  useEffect(() => void (card.current!.open = true), [open]); // the user may have collapsed it
  const keep = (next: Poll) => setOwn((before) => (before?.choice === undefined ? next : { ...next, choice: before.choice }));
  useEffect(() => app.say(`${open ? text.polls.poll : text.polls.isClosed} ${poll.text}`), [open]);
  useEffect(() => setOwn(null), [session.me]);
  // The user may have voted before a reload. A host also follows the results that are hidden from others.
  useEffect(() => {
    const voted = poll.votes > 0 || session.participation.has(`/polls/${poll.id}/vote`); // a CDN's count is a few seconds old
    if (voted && session.me !== undefined) questions.poll(poll.id).then(keep, () => undefined); // a second vote is harmless
  }, [hosts && !poll.counts && poll.votes, session.me]);
  const vote = async (option: number) => {
    const send = async () => {
      const result = await questions.voteInPoll(poll.id, option);
      keep(result);
      if (result.choice === option) app.say(text.polls.voted);
      else app.note(text.polls.votedBefore); // on another device
    };
    if (busy || !(await run(send))) return;
    summary.current?.focus(); // the buttons are gone
  };
  const shown: Poll = { ...(own?.counts && !poll.counts ? own : poll), ...(own?.choice !== undefined && { choice: own.choice }) };
  return (
    <details ref={card} class="spotlight-card" open>
      <summary ref={summary}>
        <span class="soft fine">
          {text.polls.poll} · {pollStatus(shown)}
          {shown.choice !== undefined && (
            <>
              {` · ${text.polls.yours}: `}
              <bdi>{poll.options[shown.choice]}</bdi>
            </>
          )}
        </span>
        <span class="spotlight-text" dir="auto">
          {poll.text}
        </span>
      </summary>
      {hosts && (
        <p class="question-actions">
          {open ? (
            <Action label={text.polls.close} work={() => questions.closePoll(poll.id)} />
          ) : (
            <Action label={text.questions.hide} work={questions.hidePoll} />
          )}
        </p>
      )}
      {open && joined && !hosts && shown.choice === undefined ? (
        <ul class="poll-options" aria-busy={busy}>
          {poll.options.map((option, i) => (
            <li key={option}>
              <button type="button" class="plain" onClick={() => void vote(i)}>
                <bdi>{option}</bdi>
              </button>
            </li>
          ))}
        </ul>
      ) : (
        <PollResults poll={shown} />
      )}
      {open && !joined && !hosts && <p class="soft fine">{text.questions.join}</p>}
    </details>
  );
}
