import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { count, text } from "../../text/text.ts";
import { useApp } from "../shared/hooks.ts";
import { questionsOf, useAction } from "./actions.tsx";

/** The API's limit, in characters. */
const questionMax = 280;

interface Draft {
  words: string;
  anonymous: boolean;
}

/** The unsent question of each session. It survives closing the panel. */
const drafts = new WeakMap<Session, Draft>();

/** AskForm submits a question. It never truncates one: a long text stays in the field until the user shortens it. */
export function AskForm({ session, view }: { session: Session; view: View }): JSX.Element {
  const app = useApp();
  const [draft, setDraft] = useState(drafts.get(session) ?? { words: "", anonymous: false });
  const { words, anonymous } = draft;
  const [busy, run] = useAction();
  if ((view.questions?.policy ?? "off") === "off") return <p class="soft">{text.questions.off}</p>;
  if (session.me === undefined) return <p class="soft">{text.questions.join}</p>;
  const change = (fields: Partial<Draft>) => {
    const next = { ...(drafts.get(session) ?? draft), ...fields };
    drafts.set(session, next);
    setDraft(next);
  };
  const length = Array.from(words.trim().normalize()).length;
  const long = length > questionMax;
  const submit = (event: Event) => {
    event.preventDefault();
    if (long) return app.note(text.refused.long, true);
    if (busy) return;
    void run(async () => {
      const { status } = await questionsOf(session).ask(words, { anonymous });
      change({ words: "" });
      app.note(status === "pending" ? text.questions.sentPending : text.questions.sent);
    });
  };
  return (
    <form class="ask-form" onSubmit={submit}>
      <label class="field">
        <span>{text.questions.yours}</span>
        <textarea
          name="question"
          dir="auto"
          rows={2}
          required
          aria-invalid={long}
          aria-describedby="question-length"
          value={words}
          onInput={(event) => change({ words: event.currentTarget.value })}
        />
      </label>
      <small id="question-length" class={long ? "danger-words" : "soft"}>
        {long && `${text.refused.long} `}
        <bdi dir="ltr">{`${count(length)}/${count(questionMax)}`}</bdi>
      </small>
      <label class="check">
        <input type="checkbox" checked={anonymous} onChange={(event) => change({ anonymous: event.currentTarget.checked })} />
        <span>
          {text.questions.hideName}
          <small class="soft">{text.questions.hideNameLead}</small>
        </span>
      </label>
      <button type="submit" class="primary" aria-busy={busy}>
        {text.questions.send}
      </button>
    </form>
  );
}
