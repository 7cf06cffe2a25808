import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Path } from "../../client/core/path.ts";
import { pathOf } from "../../client/core/path.ts";
import type { Session } from "../../client/room/session.ts";
import { count, text } from "../../text/text.ts";
import { useStore } from "../shared/hooks.ts";

const refreshMs = 1_000;

/** ConnectionDetails shows which node carries the audio, how far away it is and how it is reached. */
export function ConnectionDetails({ session }: { session: Session }): JSX.Element {
  const { node, region, delayed, cached, hearing } = useStore(session.shown);
  const [path, setPath] = useState<Path>({});
  useEffect(() => {
    const refresh = async () => setPath(pathOf((await session.peer?.getStats().catch(() => undefined)) ?? []));
    void refresh();
    const timer = setInterval(() => void refresh(), refreshMs);
    return () => clearInterval(timer);
  }, [session]);
  const words = text.connection;
  const rows = [
    [words.region, cached ? null : region],
    [words.node, cached ? "CDN" : node],
    [words.roundTrip, path.rtt === undefined ? null : words.milliseconds({ ms: Math.round(path.rtt) })],
    [words.transport, cached ? "HLS" : delayed ? "HTTP" : path.transport],
    ...(hearing ? [[text.hearing.well, text.hearing.of({ count: count(hearing.well), all: count(hearing.listeners) })]] : []),
  ];
  return (
    <section>
      <h3>{words.title}</h3>
      <dl class="connection">
        {rows.map(([name, value]) => (
          <div key={name}>
            <dt class="soft">{name}</dt>
            <dd>
              <bdi>{value ?? "–"}</bdi>
            </dd>
          </div>
        ))}
      </dl>
      {delayed && !cached && <p class="soft">{text.room.delayed}</p>}
    </section>
  );
}
