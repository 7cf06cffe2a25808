import type { JSX } from "preact";
import { onAir } from "../../client/core/channels.ts";
import { crowded } from "../../client/core/line.ts";
import type { View } from "../../client/core/view.ts";
import { moderates } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/interpretation.css";
import { bothNames, localName } from "../../text/language-name.ts";
import { text } from "../../text/text.ts";
import { BotTag } from "../shared/avatar.tsx";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useStore } from "../shared/hooks.ts";
import type { Sheet } from "./sheets.ts";

/** ChannelStatus names the interpreter who is on air. Before the room starts, it renders nothing. */
function ChannelStatus({ view, language }: { view: View; language: string }): JSX.Element | null {
  if (view.state !== "live") return null;
  const person = view.participants[onAir(view, language) ?? ""];
  if (!person) return <>{text.interpretation.nobody}</>;
  return (
    <>
      {text.interpretation.by({ name: person.name })} <BotTag bot={person.bot} />
    </>
  );
}

/** LanguageSheet lets the user choose between the original audio and the interpretation channels. */
export function LanguageSheet({ session, view, open }: { session: Session; view: View; open: (sheet: Sheet | null) => void }): JSX.Element {
  const { cached, sound } = useStore(session.shown);
  const say = text.interpretation;
  return (
    <Dialog title={say.audio} close={() => open(null)}>
      {(cached || crowded(sound)) && <p class="notice">{say.needsPlace}</p>}
      <div class="channel-choices" role="radiogroup" aria-label={say.audio}>
        {["", ...(view.interpretation?.languages ?? [])].map((tag) => (
          <CheckField
            key={tag}
            kind="radio"
            label={tag ? bothNames(tag) : say.original}
            lead={tag ? <ChannelStatus view={view} language={tag} /> : view.language && localName(view.language)}
            name="audio-language"
            value={tag}
            checked={tag === session.channel}
            change={() => session.setLanguage(tag)}
          />
        ))}
      </div>
      <p class="soft fine">{say.audioLead}</p>
      <Footer>
        {moderates(session.role) && (
          <button type="button" class="plain" onClick={() => open({ is: "interpretation" })}>
            {say.manage}
          </button>
        )}
        <button type="button" class="primary" onClick={() => open(null)}>
          {text.mic.done}
        </button>
      </Footer>
    </Dialog>
  );
}
