import { useLayoutEffect, useState } from "preact/hooks";
import type { Participant } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { useStore } from "../shared/store.ts";

/** How long a speaker stays marked after a blast, so that a moderator can find the source of a short burst. */
const lingerMs = 10_000;

/** useLimited returns a function that reports whether a speaker who is still connected and unmuted has recently sent a blast. */
export function useLimited(session: Session): (person: Participant) => boolean {
  const { limited } = useStore(session.presence);
  const [recent, setRecent] = useState<ReadonlyArray<readonly number[]>>([]);
  useLayoutEffect(
    () => () => {
      setRecent((lists) => [...lists, limited]);
      setTimeout(() => setRecent((lists) => lists.slice(1)), lingerMs);
    },
    [limited.join()],
  );
  return ({ ssrc, muted, exempt, live, away, lost }) => live && !away && !lost && !muted && !exempt && [limited, ...recent].some((list) => list.includes(ssrc));
}
