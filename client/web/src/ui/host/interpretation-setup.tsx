import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import type { Interpreter } from "../../client/core/channels.ts";
import { interpretersMax, interpretersOf, languagesMax } from "../../client/core/channels.ts";
import { assignment } from "../../client/core/interpretation.ts";
import { Problem, Said } from "../../client/core/problem.ts";
import type { View } from "../../client/core/view.ts";
import { moderates, roleOf } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { bothNames, localName } from "../../text/language-name.ts";
import { locale, text } from "../../text/text.ts";
import { Avatar, BotTag } from "../shared/avatar.tsx";
import { useDraft } from "../shared/draft.ts";
import { ConfirmFooter, SubmitFooter } from "../shared/footers.tsx";
import { spoken } from "./details.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";
import { Cross, Plus } from "../shared/icons.tsx";
import { useNames } from "../shared/names.ts";
import { Roster } from "../room/people.tsx";

interface Props {
  session: Session;
  view: View;
}

/** InterpretationSheet lets hosts and co-hosts manage the room's languages and their interpreters. */
export function InterpretationSheet({ session, view, close }: Props & { close: () => void }): JSX.Element {
  const say = text.interpretation;
  const languages = view.interpretation?.languages ?? [];
  return (
    <Dialog title={say.title} close={close}>
      {languages.length === 0 && <p class="soft">{say.empty}</p>}
      {languages.map((tag) => (
        <Channel key={tag} session={session} view={view} tag={tag} />
      ))}
      {languages.length < languagesMax ? <AddLanguage session={session} languages={languages} /> : <p class="soft fine">{say.limit}</p>}
    </Dialog>
  );
}

/** explained replaces a refusal with the message for its problem type, if there is one. */
async function explained(call: Promise<void>, messages: Record<string, string>): Promise<void> {
  try {
    await call;
  } catch (error) {
    const message = error instanceof Problem && (messages[error.slug] ?? (error.status === 503 && text.interpretation.unavailable));
    throw message ? new Said(message) : error;
  }
}

/** The value of the option that asks for a language tag. */
const other = "*";

function AddLanguage({ session, languages }: { session: Session; languages: readonly string[] }): JSX.Element {
  const say = text.interpretation;
  const [{ choice, code }, change] = useDraft(`language ${session.shown.value.view?.id}`, () => ({ choice: "", code: "" }));
  const latest = useRef(choice); // the user may choose the next language during the request
  latest.current = choice;
  const [busy, run] = useBusy();
  const options = spoken.filter((tag) => !languages.includes(tag)).map((tag) => ({ tag, name: bothNames(tag) }));
  const submit = (event: Event) => {
    event.preventDefault();
    void run(async () => {
      await explained(session.api.addLanguage(choice === other ? code.trim() : choice), { invalid: say.invalid, full: say.limit });
      if (latest.current === choice) change({ choice: "", code: "" });
    });
  };
  return (
    <form id="language-form" class="form" onSubmit={submit}>
      <label class="field">
        <span>{say.newLanguage}</span>
        <select required value={languages.includes(choice) ? "" : choice} onChange={(event) => change({ choice: event.currentTarget.value })}>
          <option value="">{say.choose}</option>
          {options
            .sort((a, b) => a.name.localeCompare(b.name, locale))
            .map(({ tag, name }) => (
              <option key={tag} value={tag}>
                {name}
              </option>
            ))}
          <option value={other}>{say.another}</option>
        </select>
      </label>
      {choice === other && (
        <label class="field">
          <span>{say.code}</span>
          <input
            required
            dir="ltr"
            pattern=".*\w.*"
            maxLength={35}
            autocapitalize="none"
            spellcheck={false}
            value={code}
            onInput={(event) => change({ code: event.currentTarget.value })}
          />
        </label>
      )}
      <SubmitFooter form="language-form" busy={busy} label={say.add} />
    </form>
  );
}

/** Channel is one language with its interpreters. */
function Channel({ session, view, tag }: Props & { tag: string }): JSX.Element {
  const say = text.interpretation;
  const [step, setStep] = useState<"invite" | "remove" | null>(null);
  const [busy, run] = useBusy();
  const close = () => setStep(null);
  const interpreters = interpretersOf(view, tag);
  const remove = say.remove({ name: localName(tag) });
  return (
    <section class="channel" aria-label={localName(tag)}>
      <div class="channel-row">
        <h3>{bothNames(tag)}</h3>
        <button type="button" class="link" aria-label={remove} aria-haspopup="dialog" onClick={() => setStep("remove")}>
          {say.removeShort}
        </button>
      </div>
      {interpreters.length === 0 && <p class="soft fine">{say.noInterpreters}</p>}
      {interpreters.map((interpreter) => (
        <InterpreterRow key={interpreter.user} session={session} view={view} {...interpreter} />
      ))}
      {interpreters.length < interpretersMax && (
        <button type="button" class="plain" aria-haspopup="dialog" onClick={() => setStep("invite")}>
          <Plus />
          {say.invite}
        </button>
      )}
      {step === "invite" && <Invite session={session} view={view} tag={tag} close={close} />}
      {step === "remove" && (
        <Dialog title={remove} close={close}>
          <p>{say.removeLead}</p>
          <ConfirmFooter
            danger
            busy={busy}
            label={say.removeShort}
            confirm={() => void run(() => explained(session.api.removeLanguage(tag), {}))}
            cancel={close}
          />
        </Dialog>
      )}
    </section>
  );
}

function InterpreterRow({ session, view, user, status }: Props & Interpreter): JSX.Element {
  const [busy, run] = useBusy();
  const name = useNames(session, [user])(user);
  const label = text.interpretation.remove({ name });
  return (
    <div class="channel-row" data-status={status}>
      <Avatar user={user} name={name} />
      <span class="row-words">
        <bdi class="row-name" translate={false}>
          {name}
        </bdi>
        <span class="soft fine">{status === "onAir" && view.state !== "live" ? text.backstage.title : text.interpretation[status]}</span>
      </span>
      <BotTag bot={view.participants[user]?.bot ?? view.bots?.[user]} />
      <button
        type="button"
        class="round quiet"
        aria-label={label}
        title={label}
        disabled={busy}
        onClick={() => void run(() => explained(session.api.removeInterpreter(user), {}))}
      >
        <Cross />
      </button>
    </div>
  );
}

/** Invite assigns a user from the participant list, or by ID if the user has not connected yet. */
function Invite({ session, view, tag, close }: Props & { tag: string; close: () => void }): JSX.Element {
  const app = useApp();
  const say = text.interpretation;
  const id = useRef<HTMLInputElement>(null);
  const [busy, run] = useBusy();
  const assign = (user: string) => {
    const refusals = { conflict: say.cannot, invalid: say.cannot, banned: say.cannot, full: say.full };
    if (!busy) void run(() => explained(session.api.assignInterpreter(user, tag), refusals)).then((done) => done && close());
  };
  const submit = (event: Event) => {
    event.preventDefault();
    assign(id.current?.value.trim() ?? "");
  };
  return (
    <Dialog title={say.inviteTo({ language: localName(tag) })} close={close}>
      <p class="soft fine">{say.inviteLead}</p>
      <Roster
        session={session}
        view={view}
        only={(user) => !moderates(roleOf(view, user)) && assignment(view, user) !== tag}
        choose={({ user, name }) => {
          app.names.set(user, name);
          assign(user);
        }}
      />
      <details class="fold">
        <summary>{say.byId}</summary>
        <form class="form" onSubmit={submit}>
          <label class="field">
            <span>{say.userId}</span>
            <input ref={id} required dir="ltr" pattern=".*\w.*" autocapitalize="none" spellcheck={false} />
          </label>
          <button type="submit" class="plain" disabled={busy}>
            {say.invite}
          </button>
        </form>
      </details>
    </Dialog>
  );
}
