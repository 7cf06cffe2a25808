// The ways into the questions panel. They load with other parts of the page, so they import the panel only on demand.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import { moderates, place } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { count, text } from "../../text/text.ts";
import type { Sheet, StatusProps } from "../room/sheets.ts";
import { Chip } from "../room/status.tsx";
import { useLater, useStore } from "../shared/hooks.ts";
import { Question } from "../shared/menu-icons.tsx";
import { offersQuestions } from "./offer.ts";

const usePanel = () => useLater(true, () => import("./panel.tsx"));

/** QuestionsChip opens the panel while the room accepts questions. Until the first question, only users who have asked to speak see it. */
export function QuestionsChip(props: StatusProps): JSX.Element | null {
  const waiting = useStore(props.session.presence, ({ questions }) => questions);
  const queued = place(props.view, props.session.me) > 0;
  if ((props.view.questions?.policy ?? "off") === "off" && !(queued && offersQuestions(props.view))) return null;
  if (moderates(props.session.role)) return <HostChip {...props} />;
  const label = waiting > 0 ? `${text.questions.ask} (${count(waiting)})` : text.questions.ask;
  return <Chip kind="questions" icon={<Question />} label={label} onClick={() => props.open({ is: "questions" })} />;
}

function HostChip(props: StatusProps): JSX.Element | null {
  const panel = usePanel();
  return panel && <panel.HostChip {...props} />;
}

/** QuestionSheets shows the panel, or the sheet with the polls. */
export function QuestionSheets({ is, ...props }: StatusProps & { is: "questions" | "poll" }): JSX.Element | null {
  const panel = usePanel();
  return panel && (is === "poll" ? <panel.PollSheet {...props} /> : <panel.Panel {...props} />);
}

/** EndedQuestions lets users read and remove questions after the end, and lets hosts download them. */
export function EndedQuestions({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const [sheet, open] = useState<Sheet | null>(null);
  if (view.cancelled || session.me === undefined || (!view.questions && !(view.polls && moderates(session.role)))) return null;
  return (
    <>
      <button type="button" class="plain" aria-haspopup="dialog" onClick={() => open({ is: "questions" })}>
        {moderates(session.role) ? text.questions.setUp : text.questions.title}
      </button>
      {sheet && <QuestionSheets is={sheet.is === "poll" ? "poll" : "questions"} session={session} view={view} open={open} />}
    </>
  );
}
