import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/captions.css";
import { bothNames, localName } from "../../text/language-name.ts";
import { list, locale, text } from "../../text/text.ts";
import { Cross } from "../shared/icons.tsx";
import { Options } from "../shared/options.tsx";
import { lastingRole } from "../shared/ownership.ts";
import { spoken } from "./details.tsx";

const translationsMax = 10;

/** Text has variants that speech lacks. */
const targets = [...spoken.filter((tag) => tag !== "zh"), "zh-Hans", "zh-Hant", "pt-BR", "he", "el", "cs", "ro", "hu", "sv", "da", "nb", "fi", "fil"];

interface Props {
  session: Session;
  view: View;
  chosen: readonly string[];
  available: boolean;
  change: (translations: string[]) => void;
}

/** TranslationSetup lets hosts and co-hosts choose the languages into which the mesh translates the captions. */
export function TranslationSetup({ session, view, chosen, available, change }: Props): JSX.Element | null {
  const [choice, setChoice] = useState("");
  if (!available && chosen.length === 0) return null;
  const say = text.captions;
  const failing = view.captions?.failingTranslations;
  const needsHost = chosen.length === 0 && view.visibility === "private" && lastingRole(session) !== "host";
  const options = targets.filter((tag) => !chosen.includes(tag) && tag !== view.language).sort((a, b) => localName(a).localeCompare(localName(b), locale));
  const next = options.includes(choice) ? choice : "";
  const add = (event: Event) => {
    event.preventDefault();
    change([...chosen, next]);
  };
  return (
    <div class="translation-setup">
      <h3>{say.translation}</h3>
      <p class="soft fine">{needsHost ? say.translationNeedsHost : say.translationLead}</p>
      <ul>
        {chosen.map((tag) => (
          <li key={tag}>
            <button
              type="button"
              class="plain"
              aria-label={say.removeTranslation({ language: localName(tag) })}
              onClick={() => change(chosen.filter((each) => each !== tag))}
            >
              {localName(tag)}
              <Cross />
            </button>
          </li>
        ))}
      </ul>
      <p class="captions-status" role="status">
        {failing && say.translationServerFails({ languages: list(failing.map(localName)) })}
      </p>
      {available && !needsHost && chosen.length < translationsMax && (
        <form onSubmit={add}>
          <label class="field">
            {say.addTranslation}
            <select required value={next} onChange={(event) => setChoice(event.currentTarget.value)}>
              <option value="">{text.interpretation.choose}</option>
              <Options values={options} label={bothNames} />
            </select>
          </label>
          <button type="submit" class="plain">
            {text.interpretation.add}
          </button>
        </form>
      )}
    </div>
  );
}
