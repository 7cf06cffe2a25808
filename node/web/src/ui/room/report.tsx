import type { JSX } from "preact";
import { updateSentReports } from "../../client/room/reports.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { useApp, useBusy } from "../shared/hooks.ts";

/** What is sent as the reason: the same word in every language, for the operator who sorts them. */
const reasons = { harassment: "Harassment", hate: "Hate", spam: "Spam or fraud", danger: "Danger", else: "Other" } as const;

type Reason = keyof typeof reasons;

/** ReportSheet tells the operator of the mesh about a person, or about the room where there is none. */
export function ReportSheet({ session, person, close }: { session: Session; person: { user: string; name: string } | null; close: () => void }): JSX.Element {
  const title = person ? text.report.title({ name: person.name }) : text.report.room;
  const subject = `${session.shown.value.view?.id} ${person?.user}`;
  return <ReportForm title={title} subject={subject} report={(reason, note) => session.api.report(person?.user ?? null, reason, note)} close={close} />;
}

interface FormProps {
  title: string;
  subject: string; // identifies what is reported
  report: (reason: string, note: string) => Promise<{ id: string; room: string }>;
  close: () => void;
}

/** ReportForm asks for a reason and a note, and passes them to report. */
export function ReportForm({ title, subject, report, close }: FormProps): JSX.Element {
  const app = useApp();
  const [{ reason, note }, change, discard] = useDraft(`report ${subject}`, () => ({ reason: null as Reason | null, note: "" }));
  const [busy, run] = useBusy();
  const submit = (event: Event) => {
    event.preventDefault();
    if (!reason) return;
    const send = async (): Promise<void> => {
      const { id, room } = await report(reasons[reason], note.trim());
      updateSentReports((all) => [...all, { id, room, at: Date.now() }]);
    };
    void run(send).then((done) => {
      if (!done) return;
      discard();
      close();
      app.note(text.report.sent);
    });
  };
  return (
    <Dialog title={title} close={close}>
      <form class="form" onSubmit={submit}>
        <p class="soft">{text.report.lead}</p>
        <fieldset class="choice">
          <legend>{text.report.reason}</legend>
          {(Object.keys(reasons) as Reason[]).map((each) => (
            <label key={each} class="check">
              <input type="radio" name="reason" required checked={reason === each} onChange={() => change({ reason: each })} />
              <span>{text.report[each]}</span>
            </label>
          ))}
        </fieldset>
        <label class="field">
          <span>{text.report.note}</span>
          <textarea rows={3} maxLength={1500} value={note} onInput={(event) => change({ note: event.currentTarget.value })} />
        </label>
        <div class="actions">
          <button type="submit" class="primary" disabled={busy}>
            {text.report.send}
          </button>
        </div>
      </form>
    </Dialog>
  );
}
