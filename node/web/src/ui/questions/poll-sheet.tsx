import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Poll } from "../../client/core/questions.ts";
import { text } from "../../text/text.ts";
import type { StatusProps } from "../room/status.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { useApp } from "../shared/hooks.ts";
import { saveFile } from "../shared/save-file.ts";
import { Action, questionsOf, useAction } from "./actions.tsx";
import { PollResults, pollStatus } from "./poll-options.tsx";
import { usePolls } from "./use-questions.ts";

/** The API's limits. */
const textMax = 200;
const optionMax = 80;
const optionsMax = 6;

/** PollSheet lets a host start a poll, and read or delete the room's polls. */
export function PollSheet(props: StatusProps): JSX.Element {
  const { session, view, open } = props;
  const questions = questionsOf(session);
  const [polls, reload] = usePolls(session, view);
  const running = view.poll !== undefined && view.poll.closedAt === undefined;
  const download = async () => saveFile(`polls-${view.id}.csv`, await questions.csv("polls"));
  return (
    <Dialog title={text.polls.title} close={() => open(null)}>
      {view.state === "live" && (running ? <p class="soft">{text.polls.oneAtATime}</p> : <PollForm {...props} />)}
      {polls
        .map((poll) => (poll.id === view.poll?.id ? view.poll : poll))
        .reverse()
        .map((poll) => (
          <Listed key={poll.id} poll={poll} close={() => questions.closePoll(poll.id)} remove={() => questions.removePoll(poll.id).then(reload)} />
        ))}
      {polls.length > 0 && (
        <p class="question-actions">
          <Action label={text.polls.download} work={download} />
        </p>
      )}
    </Dialog>
  );
}

function Listed({ poll, close, remove }: { poll: Poll; close: () => Promise<void>; remove: () => Promise<void> }): JSX.Element {
  const [sure, setSure] = useState(false);
  return (
    <div class="spotlight-card">
      <p class="soft fine">{pollStatus(poll)}</p>
      <p class="spotlight-text" dir="auto">
        {poll.text}
      </p>
      <PollResults poll={poll} />
      <p class="question-actions">
        {!poll.closedAt && <Action label={text.polls.close} work={close} />}
        <Action label={sure ? text.questions.removeSure : text.questions.remove} work={sure ? remove : async () => setSure(true)} />
      </p>
    </div>
  );
}

function PollForm({ session, open }: StatusProps): JSX.Element {
  const app = useApp();
  const [question, setQuestion] = useState("");
  const [typed, setTyped] = useState(["", ""]);
  const [live, setLive] = useState(true);
  const [busy, run] = useAction();
  const submit = (event: Event) => {
    event.preventDefault();
    const options = typed.map((option) => option.trim()).filter(Boolean);
    if (options.length < 2 || new Set(options).size < options.length) return app.note(text.polls.distinct, true);
    void run(() => questionsOf(session).openPoll({ text: question, options, live })).then((done) => done && open(null));
  };
  return (
    <form class="form" onSubmit={submit}>
      <label class="field">
        <span>{text.polls.question}</span>
        <input
          name="poll"
          dir="auto"
          required
          autocomplete="off"
          maxLength={textMax}
          value={question}
          onInput={(event) => setQuestion(event.currentTarget.value)}
        />
      </label>
      {typed.map((option, i) => (
        <label key={i} class="field">
          <span>{text.polls.option({ n: i + 1 })}</span>
          <input
            name={`option${i + 1}`}
            dir="auto"
            required={i < 2}
            autocomplete="off"
            maxLength={optionMax}
            value={option}
            onInput={(event) => setTyped(typed.map((other, j) => (j === i ? event.currentTarget.value : other)))}
          />
        </label>
      ))}
      {typed.length < optionsMax && (
        <p class="question-actions">
          <button type="button" class="link" onClick={() => setTyped([...typed, ""])}>
            {text.polls.addOption}
          </button>
        </p>
      )}
      <label class="check">
        <input type="checkbox" role="switch" checked={live} onChange={(event) => setLive(event.currentTarget.checked)} />
        <span>{text.polls.live}</span>
      </label>
      <div class="actions">
        <button type="submit" class="primary" disabled={busy}>
          {text.polls.start}
        </button>
      </div>
    </form>
  );
}
