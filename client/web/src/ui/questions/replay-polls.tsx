import type { JSX } from "preact";
import type { Recorded } from "../../client/core/recorded.ts";
import { placeOfTime } from "../../client/core/recorded.ts";
import { current, placed } from "../../client/core/timeline.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { span, text } from "../../text/text.ts";
import type { Playback } from "../replay/playback.ts";
import { PollResults, pollStatus } from "./poll-options.tsx";
import { usePolls } from "./use-questions.ts";

/** For how many seconds of the replay a poll stays after it has closed. */
const lingerSeconds = 20;

/** ReplayPolls shows the result of the poll that ran at the playback position, and lists the moments of all polls. */
export function ReplayPolls({
  session,
  view,
  recorded,
  playback,
}: {
  session: Session;
  view: View;
  recorded: Recorded;
  playback: Playback;
}): JSX.Element | null {
  const [all] = usePolls(session, view);
  const closed = (poll: { closedAt?: string }) => Date.parse(poll.closedAt ?? view.endedAt ?? "");
  const kept = all.filter((poll) => !recorded.cut || closed(poll) >= Date.parse(recorded.began));
  const polls = placed(
    recorded,
    kept.map((poll) => ({ ...poll, at: poll.openedAt })),
  );
  const poll = current(polls, playback.position);
  if (polls.length === 0) return null;
  return (
    <section class="spotlight replay-polls" aria-label={text.polls.title}>
      {poll && playback.position <= placeOfTime(recorded, closed(poll)) + lingerSeconds && (
        <div class="spotlight-card">
          <p class="soft fine">
            {text.polls.poll} · {pollStatus(poll)}
          </p>
          <p class="spotlight-text" dir="auto">
            {poll.text}
          </p>
          <PollResults poll={poll} />
        </div>
      )}
      <p class="question-actions">
        {polls.map(({ id, from, text: question }) => (
          <button key={id} type="button" class="link" title={question} onClick={() => playback.playFrom(from)}>
            {text.polls.at({ time: span(from) })}
          </button>
        ))}
      </p>
    </section>
  );
}
