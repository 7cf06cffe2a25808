import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { query } from "../../client/core/calls.ts";
import { updateSentReports } from "../../client/room/reports.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { Flag } from "../shared/icons.tsx";
import { shownName } from "../shared/names.ts";

/** What is sent as the reason: the same word in every language, for the operator who sorts them. */
const reasons = { harassment: "Harassment", hate: "Hate", spam: "Spam or fraud", danger: "Danger", else: "Other" } as const;

type Reason = keyof typeof reasons;

/** speakersOf lists the other users who have spoken or are on stage, as pairs of ID and name. The latest speaker comes first. */
function speakersOf(session: Session): Array<[string, string]> {
  const names = new Map(session.recentSpeakers.map(({ user, name }) => [user, name]));
  for (const [user, { name }] of Object.entries(session.shown.value.view?.participants ?? {})) names.set(user, name);
  return [...names].filter(([user]) => user !== session.me);
}

/** sendReport includes the pass of a locked room, without which another node keeps no audio. */
function sendReport(session: Session, body: object): ReturnType<FormProps["report"]> {
  return session.api.send("POST", `/reports${query({ pass: session.pass })}`, body);
}

/** ReportSheet reports a user to the operator. Without one, it reports the room, and offers to name a speaker. */
export function ReportSheet({ session, person, close }: { session: Session; person: { user: string; name: string } | null; close: () => void }): JSX.Element {
  const keepsAudio = useStore(useApp().state, ({ door }) => door?.reportAudio === true);
  const title = person ? text.report.title({ name: person.name }) : text.report.room;
  const subject = `${session.shown.value.view?.id} ${person?.user}`;
  const [{ chosen }, change, discard] = useDraft(`reported speaker ${subject}`, () => ({ chosen: undefined as [string, string] | undefined }));
  const [speakers] = useState(() => (person ? [] : [...new Map([...speakersOf(session), ...(chosen ? [chosen] : [])])])); // the chosen one may have left
  const user = person?.user ?? chosen?.[0];
  const report: FormProps["report"] = async (body) => {
    const sent = await sendReport(session, { ...body, user });
    discard();
    return sent;
  };
  return (
    <ReportForm title={title} subject={subject} report={report} close={close}>
      {speakers.length > 0 && (
        <label class="field">
          <span>{text.report.speaker}</span>
          <select value={user ?? ""} onChange={(event) => change({ chosen: speakers.find(([id]) => id === event.currentTarget.value) })}>
            <option value="">{text.report.nobody}</option>
            {speakers.map(([id, name]) => (
              <option key={id} value={id} translate={false}>
                {shownName(name)}
              </option>
            ))}
          </select>
        </label>
      )}
      {keepsAudio && (
        <p class="soft fine" role="status">
          {user ? text.report.withAudio : text.report.withoutAudio}
        </p>
      )}
    </ReportForm>
  );
}

/** ReportButton opens the form for a replay or a host's page. It needs no identity. */
export function ReportButton(props: Omit<FormProps, "lead" | "close">): JSX.Element {
  const [open, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="link soft" onClick={() => setOpen(true)}>
        <Flag />
        {props.title}
      </button>
      {open && <ReportForm {...props} lead={text.report.pageLead} close={() => setOpen(false)} />}
    </>
  );
}

/** The fields that all reports have. */
interface ReportBody {
  reason: string;
  note?: string;
  danger?: true; // alerts the operator at once
}

interface FormProps {
  title: string;
  subject: string; // identifies what is reported
  lead?: string;
  children?: ComponentChildren; // further fields
  report: (body: ReportBody) => Promise<{ id: string; room: string }>;
  close: () => void;
}

/** ReportForm asks for a reason and a note, and passes them to report. */
export function ReportForm({ title, subject, lead = text.report.lead, children, report, close }: FormProps): JSX.Element {
  const app = useApp();
  const [{ reason, note }, change, discard] = useDraft(`report ${subject}`, () => ({ reason: null as Reason | null, note: "" }));
  const [busy, run] = useBusy();
  const submit = (event: Event) => {
    event.preventDefault();
    if (!reason) return;
    const send = async (): Promise<void> => {
      const body = { reason: reasons[reason], ...(note.trim() && { note: note.trim() }) };
      const { id, room } = await report(reason === "danger" ? { ...body, danger: true } : body);
      if (app.identityIn(room)) updateSentReports((all) => [...all, { id, room, at: Date.now() }]); // an anonymous report gets no answer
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
      <form id="report-form" class="form" onSubmit={submit}>
        <p class="soft">{lead}</p>
        <fieldset class="choice">
          <legend>{text.report.reason}</legend>
          {(Object.keys(reasons) as Reason[]).map((each) => (
            <CheckField
              key={each}
              kind="radio"
              label={text.report[each]}
              name="reason"
              required
              checked={reason === each}
              change={() => change({ reason: each })}
            />
          ))}
        </fieldset>
        {children}
        <label class="field">
          <span>{text.report.note}</span>
          <textarea dir="auto" rows={3} maxLength={1500} value={note} onInput={(event) => change({ note: event.currentTarget.value })} />
        </label>
        <SubmitFooter form="report-form" busy={busy} label={text.report.send} />
      </form>
    </Dialog>
  );
}
