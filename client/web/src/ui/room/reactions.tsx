import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Emoji } from "../../client/core/presence.ts";
import { burst, emojis } from "../../client/core/presence.ts";
import type { Session } from "../../client/room/session.ts";
import { list, text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";

/** What a reaction is called, for those who do not see it. */
export function emojiName(emoji: Emoji): string {
  const names = { "👏": "applause", "❤️": "love", "😂": "laughter", "😮": "surprise", "👍": "agree", "👎": "disagree", "🎉": "party", "💯": "hundred" } as const;
  return text.reactions[names[emoji]];
}

/** Reactions is the small set. It stays open: who claps, claps again. */
export function Reactions({ session }: { session: Session }): JSX.Element {
  const app = useApp();
  return (
    <div class="reactions" role="group" aria-label={text.reactions.title}>
      {emojis.map((emoji) => (
        <button
          key={emoji}
          type="button"
          class="round quiet emoji"
          aria-label={emojiName(emoji)}
          data-instant="true"
          onClick={() => void app.attempt(() => session.api.react(emoji))}
        >
          {emoji}
        </button>
      ))}
    </div>
  );
}

/** How long one sign floats, as the style has it. */
const floatMs = 2_400;
/** Most signs in the air. */
const airMax = 24;

interface Sign {
  id: number;
  emoji: Emoji;
  lane: number; // 0…9: where it rises
}

/**
 * Floats lets what people show rise past the stage, and counts it. It is for the eye only: a screen reader that said every
 * clap would talk over the room.
 */
export function Floats({ session }: { session: Session }): JSX.Element {
  const { reactions, reactedBy, roster } = useStore(session.presence);
  const { view } = useStore(session.shown);
  const [air, setAir] = useState<readonly Sign[]>([]);
  const before = useRef(reactions);
  const next = useRef(0);
  useEffect(() => {
    const rising = burst(before.current, reactions).map((emoji) => ({ id: ++next.current, emoji, lane: (next.current * 7) % 10 }));
    before.current = reactions;
    if (rising.length === 0) return;
    setAir((now) => [...now, ...rising].slice(-airMax));
    const ids = new Set(rising.map(({ id }) => id));
    setTimeout(() => setAir((now) => now.filter(({ id }) => !ids.has(id))), floatMs);
  }, [reactions]);
  const counted = emojis.filter((emoji) => (reactions[emoji] ?? 0) > 0);
  const nameOf = (user: string) => view?.participants[user]?.name ?? roster.find((one) => one.user === user)?.name ?? "";
  /** Whose a reaction is, where few people react and all of them are known; else how many there are. */
  const whose = (emoji: Emoji) => {
    const names = (reactedBy[emoji] ?? []).map(nameOf);
    return names.length === 0 || names.includes("") ? reactions[emoji] : list(names);
  };
  return (
    <div class="floats" aria-hidden="true">
      {air.map(({ id, emoji, lane }) => (
        <span key={id} class={`float lane-${lane}`}>
          {emoji}
        </span>
      ))}
      {counted.length > 0 && (
        <p class="tally">
          {counted.map((emoji) => (
            <span key={emoji}>
              {emoji} <bdi translate={false}>{whose(emoji)}</bdi>
            </span>
          ))}
        </p>
      )}
    </div>
  );
}
