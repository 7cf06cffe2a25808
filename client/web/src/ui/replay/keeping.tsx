import type { JSX, RefObject } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { RoomRoutes } from "../../client/core/calls.ts";
import { countPlay } from "../../client/core/plays.ts";
import type { Recorded } from "../../client/core/recorded.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/keeping.css";
import { count, day, list, locale, text } from "../../text/text.ts";
import { useBusy } from "../shared/hooks.ts";

/** Status says whether a replay stays while it is published, and how much of the owner's storage is used. */
interface Status {
  kept: boolean;
  until?: string; // the operator's limit for a kept replay
  obstacle?: "off" | "consent" | "limit";
  speakers?: string[];
  used: number;
  limit: number;
}

const route = "/recording/keep";

/** keepPublished keeps a replay that was just published, if possible. Otherwise Keeping shows the reason, or offers another attempt. */
export async function keepPublished(session: Session): Promise<void> {
  try {
    const { kept, obstacle } = await session.api.send<Status>("GET", route);
    if (!kept && !obstacle) await session.api.send("PUT", route);
  } catch {
    // The replay is published regardless.
  }
}

/** useCountPlay reports the first playback of an audio element. */
export function useCountPlay(session: Session, audio: RefObject<HTMLAudioElement | null>): void {
  useEffect(() => (audio.current ? countPlay(audio.current, session.api) : undefined), [session]);
}

/** useResource loads one of the room's resources whenever inputs change. The result is undefined at first, and null after a failure. */
function useResource<T>(session: Session, path: RoomRoutes["GET"], inputs: unknown[]): T | null | undefined {
  const [value, setValue] = useState<T | null>();
  useEffect(() => {
    let current = true;
    void session.api
      .send<T>("GET", path)
      .catch(() => null)
      .then((loaded) => current && setValue(loaded));
    return () => void (current = false);
  }, [session, ...inputs]);
  return value;
}

function bytes(n: number): string {
  const [unit, size] = n >= 1e9 ? (["gigabyte", 1e9] as const) : (["megabyte", 1e6] as const);
  return new Intl.NumberFormat(locale, { style: "unit", unit }).format(Math.ceil((10 * n) / size) / 10);
}

/** Keeping shows a replay's owner its plays, how long it stays, and the storage that their published replays use. */
export function Keeping({ session, recorded }: { session: Session; recorded: Recorded }): JSX.Element | null {
  const [busy, run] = useBusy();
  const status = useResource<Status>(session, route, [recorded, busy]);
  const played = useResource<{ plays: number }>(session, "/recording/plays", [recorded]);
  if (status === undefined) return null;
  const says = text.keeping;
  const until = status?.kept ? status.until : recorded.expires;
  const possible = status && !status.kept && !status.obstacle;
  const published = recorded.access === "public";
  return (
    <div class="keeping">
      {played && <strong>{says.plays({ number: count(played.plays) })}</strong>}
      <p class="soft fine" role="status">
        {until ? text.replay.until({ date: day(until) }) : status?.kept && says.kept}
      </p>
      {possible && !published && <p class="soft fine">{says.publish}</p>}
      {status?.obstacle === "consent" && <p class="fine">{says.consent({ names: list(status.speakers ?? []) })}</p>}
      {status?.obstacle === "limit" && <p class="fine">{says.full}</p>}
      {possible && published && (
        <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.send<void>("PUT", route))}>
          {says.keep}
        </button>
      )}
      {status && status.obstacle !== "off" && (
        <label class="soft fine">
          {says.storage({ used: bytes(status.used), limit: bytes(status.limit) })}
          <progress value={status.used} max={status.limit} />
        </label>
      )}
    </div>
  );
}
