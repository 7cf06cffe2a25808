import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import "../../style/bots.css";
import { list, text } from "../../text/text.ts";
import { useApp } from "../shared/hooks.ts";
import type { Chosen } from "./person.tsx";

/** BotNotice names the bots that receive each speaker's voice separately. Each name opens the sheet in which a host can remove the bot. */
export function BotNotice({ view, choose }: { view: View; choose: (person: Chosen) => void }): JSX.Element | null {
  const app = useApp();
  const bots = Object.entries(view.bots ?? {}).flatMap(([user, { name, separateVoices }]) => (separateVoices ? [{ user, name: name || user }] : []));
  const title = text.bots.notice({ n: bots.length });
  const names = list(bots.map(({ name }) => name));
  useEffect(() => {
    if (names !== "") app.say(`${title} ${names}`);
  }, [names]);
  if (bots.length === 0) return null;
  return (
    <section class="turn bot-notice" aria-labelledby="bot-notice">
      <p id="bot-notice">{title}</p>
      <ul>
        {bots.map((bot) => (
          <li key={bot.user}>
            <button type="button" class="link" aria-haspopup="dialog" onClick={() => choose(bot)}>
              <bdi>{bot.name}</bdi>
            </button>
          </li>
        ))}
      </ul>
    </section>
  );
}

/** RecognizerNotice tells everyone that the mesh's speech recognizer receives the speakers' audio, even if they have captions off. */
export function RecognizerNotice({ view }: { view: View }): JSX.Element | null {
  const app = useApp();
  const on = view.captions?.recognizer === true && view.state !== "ended";
  useEffect(() => {
    if (on) app.say(text.captions.automaticLead);
  }, [on]);
  if (!on) return null;
  return (
    <p class="turn recognizer-notice">
      <strong>{text.captions.automatic}</strong> <span>{text.captions.automaticLead}</span>
    </p>
  );
}
