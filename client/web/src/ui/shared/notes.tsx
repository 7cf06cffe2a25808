import type { JSX } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { Store } from "../../client/core/store.ts";
import type { SentReport } from "../../client/room/reports.ts";
import { sentReports } from "../../client/room/reports.ts";
import { text } from "../../text/text.ts";
import { useApp, useLater, useStore } from "./hooks.ts";

/** How long a note is shown. It gets half of that if another is waiting. */
const noteMs = 5_000;

/** docked is on while a room's dock shows the notes. */
export const docked = new Store({ on: false });

/** FloatingNotes expires the notes, and shows them on screens without a dock. */
export function FloatingNotes(): JSX.Element {
  const { state } = useApp();
  const [note, next] = useStore(state).notes;
  const since = useMemo(() => performance.now(), [note]);
  useEffect(() => {
    if (!note) return undefined;
    const expire = () => state.set({ notes: state.value.notes.filter((each) => each !== note) });
    const timer = setTimeout(expire, since + (next ? noteMs / 2 : noteMs) - performance.now());
    return () => clearTimeout(timer);
  }, [note, next]);
  return (
    <aside class="notes" aria-label={text.notes}>
      {!useStore(docked).on && <Notes answers />}
    </aside>
  );
}

/** Notes renders the current note and, if answers is set, an answer to the user's report. */
export function Notes({ answers = false }: { answers?: boolean }): JSX.Element {
  const [note] = useStore(useApp().state).notes;
  const { reports } = useStore(sentReports);
  return (
    <>
      {note && (
        <div key={note.id} class={note.trouble ? "note trouble" : "note"}>
          {note.text}
        </div>
      )}
      {answers && reports.length > 0 && <Answers reports={reports} />}
    </>
  );
}

/** Answers loads the part that watches for answers to the user's reports. */
function Answers(props: { reports: readonly SentReport[] }): JSX.Element | null {
  const part = useLater(true, () => import("./report-answers.tsx"));
  return part && <part.ReportAnswer {...props} />;
}
