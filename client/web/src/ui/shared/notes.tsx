import type { JSX } from "preact";
import { useEffect, useMemo } from "preact/hooks";
import { Store } from "../../client/core/store.ts";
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
      {!useStore(docked).on && [<Notes key="note" />, <Answers key="answers" />]}
    </aside>
  );
}

/** Notes renders the current note. */
export function Notes(): JSX.Element | null {
  const [note] = useStore(useApp().state).notes;
  if (!note) return null;
  return (
    <div key={note.id} class={note.trouble ? "note trouble" : "note"}>
      {note.text}
    </div>
  );
}

/** Answers loads the part that shows an answer to the user's report, if they have sent one. */
export function Answers(): JSX.Element | null {
  const { reports } = useStore(sentReports);
  return reports.length > 0 ? <Watched reports={reports} /> : null;
}

function Watched(props: typeof sentReports.value): JSX.Element | null {
  const part = useLater(true, () => import("./report-answers.tsx"));
  return part && <part.ReportAnswer {...props} />;
}
