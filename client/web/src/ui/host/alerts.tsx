import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import { asking, pins, stage } from "../../client/core/view.ts";
import { count, text } from "../../text/text.ts";
import { useLimited } from "../room/limited.ts";
import type { NoticeProps } from "../room/notices.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";

/** LoudAlert names the first speaker who has sent a blast. The stage marks all of them. */
export function LoudAlert({ session, view, open }: NoticeProps): JSX.Element | null {
  const loud = stage(view).find(useLimited(session));
  if (!loud) return null;
  const { user, name, lookalike = false } = loud;
  return <Loud key={user} name={name} lookalike={lookalike} choose={() => open({ is: "person", person: { user, name } })} />;
}

/** RaidNotice offers to turn raid protection off. */
export function RaidNotice({ session, view }: NoticeProps): JSX.Element | null {
  const [busy, run] = useBusy();
  if (!view.raid) return null;
  return (
    <p class="raid-on">
      <span role="status">{text.moderation.raidOn}</span>
      <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.send("DELETE", "/raid"))}>
        {text.moderation.raidOff}
      </button>
    </p>
  );
}

/** ToQueue links to the queue while a poll, captions or a small screen push it out of view. */
export function ToQueue({ view }: { view: View }): JSX.Element | null {
  const hands = asking(view);
  const n = hands || pins(view).filter((pin) => !pin.approved).length;
  const [hidden, setHidden] = useState(false);
  const heading = () => document.querySelector(".queue h2");
  useEffect(() => {
    if (n === 0) return setHidden(false);
    const measure = () => {
      const edge = document.querySelector(".notices")?.getBoundingClientRect().bottom ?? innerHeight; // independent of this link's own height
      setHidden((heading()?.getBoundingClientRect().bottom ?? 0) > edge);
    };
    const timer = setInterval(measure, 500);
    return () => clearInterval(timer);
  }, [n > 0]);
  if (n === 0 || !hidden) return null;
  return (
    <button type="button" class="link to-queue" onClick={() => heading()?.scrollIntoView({ block: "center" })}>
      {hands > 0 ? text.queue.title : text.pins.proposed}
      <span class="count">{count(n)}</span>
    </button>
  );
}

function Loud({ name, lookalike, choose }: { name: string; lookalike: boolean; choose: () => void }): JSX.Element {
  const app = useApp();
  const words = text.moderation.isLoud({ name });
  useEffect(() => app.say(words), []);
  return (
    <button type="button" class="danger too-loud" onClick={choose}>
      {words} {lookalike && <span class="caution">{text.moderation.lookalike}</span>}
    </button>
  );
}
