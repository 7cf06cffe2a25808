import type { JSX } from "preact";
import { Problem, Said } from "../../client/core/problem.ts";
import type { Questions } from "../../client/core/questions.ts";
import { QuestionClient } from "../../client/room/questions.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useApp, useBusy } from "../shared/hooks.ts";

const clients = new WeakMap<Session, Questions>();

/** questionsOf returns a session's client. All parts of the page share it, so that a write in one refreshes the others. */
export function questionsOf(session: Session): Questions {
  if (!clients.has(session)) clients.set(session, new QuestionClient(session));
  return clients.get(session)!;
}

/** translate rethrows an error, with a message for the user if only questions and polls cause it. */
function translate(error: unknown): never {
  const messages: Record<string, string> = {
    "too-soon": text.questions.tooSoon,
    "questions-off": text.questions.off,
    "poll-closed": text.polls.isClosed,
    unknown: text.questions.gone,
    upgrading: text.refused.unavailable,
  };
  const message = error instanceof Problem && messages[error.slug];
  throw message ? new Said(message) : error;
}

/** useAction is like useBusy, for calls about questions and polls. */
export function useAction(): ReturnType<typeof useBusy> {
  const [busy, run] = useBusy();
  return [busy, (work) => run(() => work().catch(translate))];
}

/** Action is a small button that runs a command. done is the note that confirms it. */
export function Action(props: { label: string; work: () => Promise<unknown>; done?: string; about?: string }): JSX.Element {
  const app = useApp();
  const [busy, run] = useAction();
  const act = async () => {
    if (!busy && (await run(props.work)) && props.done) app.note(props.done);
  };
  return (
    <button type="button" class="link" aria-busy={busy} aria-describedby={props.about} onClick={() => void act()}>
      {props.label}
    </button>
  );
}
