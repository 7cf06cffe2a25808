import type { JSX } from "preact";
import type { SentReport } from "../../client/room/reports.ts";
import { sentReports } from "../../client/room/reports.ts";
import { text } from "../../text/text.ts";
import { useApp, useLater, useStore } from "./hooks.ts";

/** Notes are short texts at the edge of the screen; they go by themselves, and a tap goes through them to what is behind. */
export function Notes({ answers = false }: { answers?: boolean }): JSX.Element {
  const app = useApp();
  const { notes } = useStore(app.state);
  const { reports } = useStore(sentReports);
  return (
    <aside class="notes" aria-label={text.notes}>
      {answers && reports.length > 0 && <Answers reports={reports} />}
      {notes.map((note) => (
        <div key={note.id} class={note.trouble ? "note trouble" : "note"}>
          {note.text}
        </div>
      ))}
    </aside>
  );
}

/** Answers loads the part that watches for answers to the user's reports. */
function Answers(props: { reports: readonly SentReport[] }): JSX.Element | null {
  const part = useLater(true, () => import("./report-answers.tsx"));
  return part && <part.ReportAnswer {...props} />;
}
