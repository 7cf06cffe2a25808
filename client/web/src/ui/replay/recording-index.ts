import { useEffect, useRef, useState } from "preact/hooks";
import { matchLanguage } from "../../client/core/language.ts";
import { Problem } from "../../client/core/problem.ts";
import type { Recorded } from "../../client/core/recorded.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";

/** The first request waits while the node builds the file, which can take longer than a request may. It is repeated this often. */
const attemptsMax = 30;

/** Index is the result of loading a recording's index. While the first request is pending, recorded and failure are null. */
export interface Index {
  recorded: Recorded | null; // of the file that plays
  original: Recorded | null; // of the floor
  language: string; // of recorded, or "" for the floor
  failure: "none" | "incomplete" | "signIn" | null;
  edition: number; // changes with the file, because browsers cache media regardless of its headers
}

const empty: Index = { recorded: null, original: null, language: "", failure: null, edition: 0 };

/**
 * useIndex loads a recording's index in the user's audio language, and again when revision, the user or the language
 * changes. If a channel fails to load, it selects the original. The function that it returns reloads the index.
 * The first load uses the result of requested, if there is one.
 */
export function useIndex(session: Session, revision: string, requested?: Promise<Recorded | undefined>): [Index, () => Promise<void>] {
  const app = useApp();
  const { language: wanted } = useStore(session.shown);
  const [index, setIndex] = useState(empty);
  const loads = useRef(0);
  const reload = async () => {
    const load = ++loads.current;
    for (let attempt = 1; load === loads.current; attempt++) {
      let language = "";
      try {
        const original = (load === 1 && (await requested)) || (await session.api.recorded());
        language = matchLanguage(original.languages, session.shown.value.language);
        const recorded = language ? await session.api.recorded(language) : original;
        if (load === loads.current)
          setIndex({ recorded, original, language, failure: null, edition: Date.parse(recorded.began) + (recorded.size ?? 0) + load });
        return;
      } catch (error) {
        if (error instanceof DOMException && attempt < attemptsMax) continue; // a timeout
        if (load !== loads.current) return;
        if (!language) return setIndex({ ...empty, failure: failureOf(error) });
        app.note(text.interpretation.replayFailed, true);
        return session.setLanguage("");
      }
    }
  };
  useEffect(() => {
    void reload();
    return () => void loads.current++;
  }, [session, session.me, revision, wanted]);
  return [index, reload];
}

function failureOf(error: unknown): Index["failure"] {
  if (!(error instanceof Problem)) return "incomplete";
  return error.status === 401 ? "signIn" : error.status === 403 || error.status === 404 ? "none" : "incomplete";
}
