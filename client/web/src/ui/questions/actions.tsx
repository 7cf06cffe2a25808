import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { Problem, Said } from "../../client/core/problem.ts";
import type { Questions } from "../../client/core/questions.ts";
import { QuestionClient } from "../../client/room/questions.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useApp, useBusy } from "../shared/hooks.ts";
import { More } from "../shared/icons.tsx";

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

interface ActionProps {
  label: string;
  work: () => Promise<unknown>;
  done?: string; // the note that confirms it
  about?: string; // the ID of the element that it concerns
  main?: boolean;
}

/** Action is a small button that runs a command. */
export function Action(props: ActionProps): JSX.Element {
  const app = useApp();
  const [busy, run] = useAction();
  const act = async () => {
    if (!busy && (await run(props.work)) && props.done) app.note(props.done);
  };
  return (
    <button type="button" class={props.main ? "plain main" : "link"} aria-busy={busy} aria-describedby={props.about} onClick={() => void act()}>
      {props.label}
    </button>
  );
}

/** RemoveAction asks for a second press before it runs work. */
export function RemoveAction({ work, ...props }: Omit<ActionProps, "label">): JSX.Element {
  const [sure, setSure] = useState(false);
  return <Action {...props} label={sure ? text.questions.removeSure : text.questions.remove} work={sure ? work : async () => setSure(true)} />;
}

/** Actions shows a question's main action, and the others on request. */
export function Actions({ main, about, children }: { main: ActionProps | false; about: string; children: ComponentChildren }): JSX.Element {
  const [all, setAll] = useState(false);
  const more = text.questions.more;
  return (
    <p class="question-actions">
      {main && <Action key={main.label} main about={about} {...main} />}
      {main && (
        <button type="button" class="round quiet" aria-label={more} title={more} aria-expanded={all} aria-describedby={about} onClick={() => setAll(!all)}>
          <More />
        </button>
      )}
      {(all || !main) && children}
    </p>
  );
}
