import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import type { Session } from "../../client/room/session.ts";
import { count, text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";

/** HearingWarning tells a host that many listeners hear the room badly, and what to do. It shows nothing otherwise. */
export function HearingWarning({ session }: { session: Session }): JSX.Element | null {
  const app = useApp();
  const hearing = useStore(session.shown, (state) => state.hearing);
  const problem = hearing?.problem;
  const message = problem && `${text.hearing.badly({ count: count(hearing.affected), all: count(hearing.listeners) })} ${text.hearing[problem]}`;
  useEffect(() => {
    if (message) app.say(message);
  }, [problem]);
  return message ? <p class="hearing">{message}</p> : null;
}
