// The controls of a speaker whose device captions their speech. They load on demand.
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { ownCaptionsOf } from "../../client/room/own-captions.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/recorded.css";
import { text } from "../../text/text.ts";
import { CheckField } from "../shared/check-field.tsx";
import { useAnnouncement, useApp, useStore } from "../shared/hooks.ts";

/** Prompt asks the speaker once, and reports a download or a failure. */
export function Prompt({ session }: { session: Session }): JSX.Element | null {
  const app = useApp();
  const captioner = ownCaptionsOf(session);
  const { phase } = useStore(captioner.state);
  const say = text.captions.own;
  useAnnouncement(phase === "asking" ? say.ask : "");
  useEffect(() => {
    if (phase !== "installing" && phase !== "failed") return;
    app.note(say[phase]);
    return () => app.unsay(say[phase]);
  }, [phase]);
  if (phase !== "asking") return null;
  return (
    <section class="consent own-captions" aria-label={text.captions.title}>
      <p tabIndex={0}>
        <strong>{say.ask}</strong>
        <small>{say.lead}</small>
      </p>
      <div class="actions start">
        <button type="button" class="plain" onClick={() => void captioner.choose(true)}>
          {say.agree}
        </button>
        <button type="button" class="plain" onClick={() => void captioner.choose(false)}>
          {say.decline}
        </button>
      </div>
    </section>
  );
}

/** Switch lets the speaker change their choice, or try again after a failure. */
export function Switch({ session }: { session: Session }): JSX.Element | null {
  const captioner = ownCaptionsOf(session);
  const { phase } = useStore(captioner.state);
  const say = text.captions.own;
  if (phase === "none") return null;
  const lead = phase === "installing" || phase === "failed" ? say[phase] : say.lead;
  return (
    <CheckField kind="switch" label={say.agree} lead={lead} checked={phase === "on" || phase === "installing"} change={(on) => void captioner.choose(on)} />
  );
}
