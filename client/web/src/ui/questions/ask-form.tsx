import type { JSX } from "preact";
import { useId } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { count, text } from "../../text/text.ts";
import { CheckField } from "../shared/check-field.tsx";
import { Footer } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { useApp } from "../shared/hooks.ts";
import { NameField } from "../shared/name.tsx";
import { questionsOf, useAction } from "./actions.tsx";
import { acceptsQuestions } from "./offer.ts";

/** The API's limit, in characters. */
const questionMax = 280;

/** AskForm submits a question. It never truncates one: a long text stays in the field until the user shortens it. */
export function AskForm({ session, view }: { session: Session; view: View }): JSX.Element {
  const app = useApp();
  const [{ words, anonymous, name }, change] = useDraft(`question ${view.id}`, () => ({ words: "", anonymous: false, name: app.lastName }));
  const form = useId();
  const [busy, run] = useAction();
  if (!acceptsQuestions(view)) return <p class="soft">{text.questions.off}</p>;
  const stranger = session.me === undefined || app.unnamed;
  const length = Array.from(words.trim().normalize()).length;
  const long = length > questionMax;
  const submit = (event: Event) => {
    event.preventDefault();
    if (long) return app.note(text.refused.long, true);
    if (busy) return;
    void run(async () => {
      if (stranger) await app.identify(name);
      const { status } = await questionsOf(session).ask(words, { anonymous });
      change({ words: "" });
      app.note(status === "pending" ? text.questions.sentPending : text.questions.sent);
    });
  };
  return (
    <form id={form} class="ask-form" onSubmit={submit}>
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
      {stranger && <NameField value={name} change={(name) => change({ name })} />}
      <CheckField label={text.questions.hideName} lead={text.questions.hideNameLead} checked={anonymous} change={(on) => change({ anonymous: on })} />
      <Footer>
        <button type="submit" form={form} class="primary" aria-busy={busy}>
          {text.questions.send}
        </button>
      </Footer>
    </form>
  );
}
