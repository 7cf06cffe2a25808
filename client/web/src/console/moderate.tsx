// The ban and the takedown, which are offered on reports and on rooms. If they start from an open report, they also answer it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { KnownUser, OperatorApi, Report } from "../client/core/operator.ts";
import { Problem } from "../client/core/problem.ts";
import { marked } from "../text/marks.ts";
import { useDraft } from "../ui/shared/draft.ts";
import { useSession } from "./hooks.ts";
import { ActionDialog, Field, User } from "./parts.tsx";
import { explain } from "./session.ts";

/** answeredMeanwhile reports whether an answer was refused because another operator was faster. */
export const answeredMeanwhile = (error: unknown): boolean => error instanceof Problem && error.slug === "conflict";

/** answerAfter answers a report, if there is an open one, after the action that the clause done describes. It returns the result's message. */
async function answerAfter(done: string, api: OperatorApi, report: Report | undefined, answer: string): Promise<string> {
  if (!report?.open) return `${done}.`;
  try {
    await api.answer(report, answer.trim());
  } catch (error) {
    if (answeredMeanwhile(error)) return `${done}, but your answer was not sent. ${explain(error)}`;
    throw new Problem(0, `${done}, but the report is still open. ${explain(error)}`);
  }
  return `${done}, and the report was answered.`;
}

export function BanButton({ user, open }: { user: KnownUser; open: () => void }): JSX.Element | null {
  if (useSession().user.user === user.user) return null;
  return (
    <button type="button" class="plain danger-words" onClick={open}>
      <span>
        Ban <bdi translate={false}>{user.name || user.user}</bdi>…
      </span>
    </button>
  );
}

/**
 * BanDialog bans a user from the mesh. unknown marks an ID that no known user has. found marks a result of the search, whose name goes into
 * the audit log. Other names may come from a room that is restricted to regions, and must stay there.
 */
export function BanDialog({
  user,
  unknown,
  found,
  report,
  close,
}: {
  user: KnownUser;
  unknown?: boolean;
  found?: boolean;
  report?: Report;
  close: () => void;
}): JSX.Element {
  const { api } = useSession();
  const blank = () => ({ reason: report?.reason ?? "", answer: "Thank you. We have banned this user." });
  const [{ reason, answer }, change, discard] = useDraft(`ban ${user.user} ${report?.id}`, blank);
  const name = user.name || user.user;
  const run = async () => {
    await api.ban(user.user, reason.trim(), found ? user.name : "");
    return answerAfter(`${unknown ? "The unknown ID " : ""}${marked(name)} is banned`, api, report, answer);
  };
  return (
    <ActionDialog
      title={
        <>
          Ban {unknown && "the unknown ID "}
          <bdi translate={false}>{name}</bdi>?
        </>
      }
      confirm={report?.open ? "Ban and answer" : unknown ? "Ban the ID" : "Ban the user"}
      danger
      run={run}
      discard={discard}
      close={close}
    >
      {unknown ? (
        <p class="notice warn">No user with this ID was found. The ban applies only to a token with exactly this user ID, and not to anyone with this name.</p>
      ) : (
        <User id={user.user} name={user.name} />
      )}
      <p class="soft">
        The user is disconnected from every room and cannot join again until you lift the ban. They see the reason. Their live rooms pass to a successor. Their
        scheduled rooms and pins are removed permanently.
      </p>
      <Field label="Reason for the ban" value={reason} change={(reason) => change({ reason })} />
      {report?.open && <Field label="Answer to the reporter" value={answer} change={(answer) => change({ answer })} />}
    </ActionDialog>
  );
}

export function TakedownButton({ open }: { open: () => void }): JSX.Element {
  return (
    <button type="button" class="plain danger-words" onClick={open}>
      Take the replay down…
    </button>
  );
}

/** TakedownDialog deletes a room's recording. */
export function TakedownDialog({ room, report, close }: { room: string; report?: Report; close: () => void }): JSX.Element {
  const { api } = useSession();
  const blank = () => ({ reason: report?.reason ?? "", answer: "Thank you. We have taken this replay down." });
  const [{ reason, answer }, change, discard] = useDraft(`takedown ${room} ${report?.id}`, blank);
  const [deleted, setDeleted] = useState(false); // a second attempt then only repeats the answer
  const run = async () => {
    if (!deleted) await api.takeDown(room, reason.trim());
    setDeleted(true);
    return answerAfter("The replay was deleted", api, report, answer);
  };
  return (
    <ActionDialog title="Take the replay down?" confirm="Delete the replay" danger run={run} discard={discard} close={close}>
      <p class="soft">
        This permanently deletes the recording on every node. If you may need it, play and download it first.
        {report?.open && " The report moves to Answered, where you can still ban the user."}
      </p>
      <Field label="Reason, for the audit log" value={reason} change={(reason) => change({ reason })} />
      {report?.open && <Field label="Answer to the reporter" value={answer} change={(answer) => change({ answer })} />}
    </ActionDialog>
  );
}
