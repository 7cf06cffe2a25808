import type { JSX } from "preact";
import type { Poll } from "../../client/core/questions.ts";
import "../../style/poll.css";
import { percent, text } from "../../text/text.ts";
import { Check } from "../shared/icons.tsx";

/** PollResults lists a poll's options, with their shares if the counts are known. */
export function PollResults({ poll }: { poll: Poll }): JSX.Element {
  return (
    <ul class="poll-options">
      {poll.options.map((option, i) => {
        const share = (poll.counts?.[i] ?? 0) / (poll.votes || 1);
        return (
          <li key={option} class="poll-result">
            <span class="poll-bar" style={{ inlineSize: `${share * 100}%` }} />
            <bdi>{option}</bdi>
            {poll.choice === i && (
              <>
                <Check />
                <span class="hidden">{text.polls.yours}</span>
              </>
            )}
            {poll.counts && <span class="poll-share">{percent(share)}</span>}
          </li>
        );
      })}
    </ul>
  );
}

/** pollStatus returns a poll's number of votes, and whether they are final or hidden. */
export function pollStatus({ votes, counts, closedAt }: Poll): string {
  const state = closedAt ? text.polls.final : counts ? "" : text.polls.hidden;
  return [text.polls.votes({ n: votes }), state].filter(Boolean).join(" · ");
}
