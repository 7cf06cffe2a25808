import { useEffect, useRef, useState } from "preact/hooks";
import { Problem } from "../client/core/problem.ts";
import type { Recorded } from "../client/core/recorded.ts";
import type { Session } from "../client/room/session.ts";

/** The first request waits while the node builds the file, which can take longer than a request may. It is repeated this often. */
const attemptsMax = 30;

/** Index is the result of loading a recording's index. While the first request is pending, recorded and failure are null. */
export interface Index {
  recorded: Recorded | null;
  failure: "none" | "incomplete" | "signIn" | null;
  edition: number; // changes with the file, because browsers cache media regardless of its headers
}

/** useIndex loads a recording's index, and again when revision or the user changes. The function that it returns reloads the index. */
export function useIndex(session: Session, revision: number): [Index, () => Promise<void>] {
  const [index, setIndex] = useState<Index>({ recorded: null, failure: null, edition: 0 });
  const loads = useRef(0);
  const reload = async () => {
    const load = ++loads.current;
    for (let attempt = 1; load === loads.current; attempt++) {
      try {
        const recorded = await session.api.recorded();
        if (load === loads.current) setIndex({ recorded, failure: null, edition: Date.parse(recorded.began) + (recorded.size ?? 0) + load });
        return;
      } catch (error) {
        if (error instanceof DOMException && attempt < attemptsMax) continue; // a timeout
        if (load === loads.current) setIndex({ recorded: null, failure: failureOf(error), edition: 0 });
        return;
      }
    }
  };
  useEffect(() => {
    void reload();
    return () => void loads.current++;
  }, [session, session.me, revision]);
  return [index, reload];
}

function failureOf(error: unknown): Index["failure"] {
  if (!(error instanceof Problem)) return "incomplete";
  return error.status === 401 ? "signIn" : error.status === 403 || error.status === 404 ? "none" : "incomplete";
}
