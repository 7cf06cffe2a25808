import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { useLimited } from "./limited.ts";
import type { NoticeProps } from "./notices.tsx";
import { OwnCaptions } from "./own-captions-entry.tsx";
import { useUplinkAdvice } from "./uplink-advice.ts";

/** SpeakerAdvice advises a speaker while their audio is too loud, or arrives badly at their node. It also asks for their captions. */
export function SpeakerAdvice({ session, view }: NoticeProps): JSX.Element | null {
  const app = useApp();
  const { loud } = useStore(session.presence);
  const isLimited = useLimited(session);
  const uplink = useUplinkAdvice(session, view);
  const me = view.participants[session.me ?? ""];
  const advice = me && (isLimited(me) || (!uplink && loud.includes(me.ssrc))) ? text.moderation.youLoud : uplink;
  useEffect(() => {
    if (advice) app.say(advice);
  }, [advice]);
  return (
    <>
      <OwnCaptions session={session} view={view} part="Prompt" />
      {advice && <p>{advice}</p>}
    </>
  );
}
