import type { JSX } from "preact";
import type { SpeakRequest } from "../../client/core/view.ts";
import { text } from "../../text/text.ts";

/** Marks are the warnings about a user who may be an impostor or may be evading a ban. */
export function Marks({ of }: { of: Pick<SpeakRequest, "lookalike" | "bannedName" | "bannedNetwork"> | undefined }): JSX.Element | null {
  const marks = (["lookalike", "bannedName", "bannedNetwork"] as const).filter((mark) => of?.[mark]);
  const labels = { lookalike: text.moderation.lookalike, bannedName: text.moderation.bannedName, bannedNetwork: text.moderation.bannedNetwork };
  if (marks.length === 0) return null;
  return (
    <span class="cautions">
      {marks.map((mark) => (
        <span key={mark} class="caution">
          {labels[mark]}
        </span>
      ))}
    </span>
  );
}
