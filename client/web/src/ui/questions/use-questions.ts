import { useEffect, useState } from "preact/hooks";
import type { Poll, QuestionOptions, QuestionState } from "../../client/core/questions.ts";
import type { View } from "../../client/core/view.ts";
import { noQuestions } from "../../client/room/questions.ts";
import type { Session } from "../../client/room/session.ts";
import { questionsOf } from "./actions.tsx";

/** useQuestions watches a list. While another list loads, it keeps the counts of the previous one. */
export function useQuestions(session: Session, options: QuestionOptions): QuestionState {
  const key = JSON.stringify([options, session.me, session.role]);
  const [[known, state], setState] = useState<[string, QuestionState]>(["", noQuestions]);
  useEffect(() => questionsOf(session).watch((next) => setState([key, next]), options), [session, key]);
  return known === key ? state : { ...state, status: "loading", questions: [] };
}

/** usePolls returns all polls of a room, and a function that reads them again. */
export function usePolls(session: Session, view: View): [polls: readonly Poll[], reload: () => Promise<void>] {
  const [polls, setPolls] = useState<readonly Poll[]>([]);
  const reload = () => questionsOf(session).polls().then(setPolls);
  useEffect(() => {
    if (view.polls)
      reload().catch(() => undefined); // the page works without earlier polls
    else setPolls([]);
  }, [session, view.polls, view.poll?.closedAt]);
  return [polls, reload];
}
