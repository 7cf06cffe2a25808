import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { AudiencePolicy, Participation, QuestionPolicy } from "../../client/core/questions.ts";
import { locale, text } from "../../text/text.ts";
import type { StatusProps } from "../room/sheets.ts";
import { Options } from "../shared/options.tsx";
import { saveFile } from "../shared/save-file.ts";
import { Action, questionsOf, useAction } from "./actions.tsx";

/** The ages that the settings offer for established guests, in minutes. */
const guestAges = [2, 10, 60, 1440];

/** HostTools has the way to the polls, the download and the settings. */
export function HostTools(props: StatusProps): JSX.Element {
  const { session, view, open } = props;
  const download = async () => saveFile(`questions-${view.id}.csv`, await questionsOf(session).csv("questions"));
  return (
    <div>
      <p class="question-actions">
        {(view.state !== "ended" || view.polls) && (
          <button type="button" class="plain" onClick={() => open({ is: "poll" })}>
            {view.state === "live" ? text.polls.start : view.state === "scheduled" ? text.polls.prepare : text.polls.title}
          </button>
        )}
        {view.questions && <Action label={text.questions.download} work={download} />}
      </p>
      {view.state !== "ended" && <Settings {...props} />}
    </div>
  );
}

function Settings({ session, view }: StatusProps): JSX.Element {
  const [, run] = useAction();
  const [chosen, choose] = useState<AudiencePolicy>({}); // shown while it is being saved
  const usual = view.mode === "qa" ? "manual" : view.policy?.requests === "everyone" ? "" : "off";
  const { questions = usual, participation = "everyone", newGuestMinutes = 10 } = { ...view.policy, ...chosen };
  const [unfolded] = useState(questions === "off" || questions === "");
  const save = async (policy: AudiencePolicy) => {
    choose(policy);
    await run(() => session.api.edit({ policy }));
    choose({});
  };
  return (
    <details class="fold" open={unfolded}>
      <summary>{text.questions.settings}</summary>
      <div class="form">
        <label class="field">
          <span>{text.questions.policy}</span>
          <select name="questions" value={questions} onChange={(event) => void save({ questions: event.currentTarget.value as QuestionPolicy })}>
            {questions === "" && <option value="">{text.questions.policyOffered}</option>}
            <option value="off">{text.questions.policyOff}</option>
            <option value="manual">{text.questions.policyManual}</option>
            <option value="automatic">{text.questions.policyAutomatic}</option>
          </select>
        </label>
        <label class="field">
          <span>{text.questions.participation}</span>
          <select name="participation" value={participation} onChange={(event) => void save({ participation: event.currentTarget.value as Participation })}>
            <option value="everyone">{text.requests.everyone}</option>
            <option value="established">{text.questions.established}</option>
            <option value="accounts">{text.questions.accounts}</option>
          </select>
        </label>
        {participation === "established" && (
          <label class="field">
            <span>{text.questions.guestAge}</span>
            <select value={newGuestMinutes} onChange={(event) => void save({ newGuestMinutes: Number(event.currentTarget.value) })}>
              <Options values={[...new Set([...guestAges, newGuestMinutes])]} label={age} />
            </select>
          </label>
        )}
      </div>
    </details>
  );
}

function age(minutes: number): string {
  const [unit, n] = minutes % 60 === 0 ? ["hour", minutes / 60] : ["minute", minutes];
  return new Intl.NumberFormat(locale, { style: "unit", unit, unitDisplay: "long" }).format(n);
}
