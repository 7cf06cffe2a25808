import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { count, text } from "../../text/text.ts";
import { Avatar, BotTag } from "../shared/avatar.tsx";
import { useStore } from "../shared/hooks.ts";
import { useStill } from "../shared/still.ts";
import { identifiable } from "./identifiable.ts";
import type { Chosen } from "./sheets.ts";

/** Crowd is a sample of those who listen, and how many they are: enough to see that the room is full, whatever its size. */
export function Crowd({ session, view, choose, everybody }: { session: Session; view: View; choose: (person: Chosen) => void; everybody: () => void }): JSX.Element | null {
  const { listeners, roster: sample } = useStore(session.presence);
  const list = useRef<HTMLUListElement>(null);
  const offStage = listeners === 0 ? [] : sample.filter(({ user }) => !view.participants[user]);
  const roster = useStill(offStage, list);
  if (listeners === 0 && roster.length === 0) return null;
  const more = listeners - sample.length;
  return (
    <section class="crowd" aria-labelledby="listening">
      <h2 id="listening">
        {text.room.crowd}
        <span class="count">{count(listeners)}</span>
      </h2>
      <ul class="faces" ref={list}>
        {roster.map((one) => (
          <li key={one.user}>
            <button type="button" class="face" onClick={() => choose(one)}>
              <Avatar user={one.user} name={one.name} picture={one.avatar ?? ""} />
              <span class="face-name">
                <bdi translate={false}>{one.name}</bdi>
              </span>
              <BotTag bot={view.bots?.[one.user]} />
            </button>
          </li>
        ))}
      </ul>
      {identifiable(session) && (
        <button type="button" class="link" onClick={everybody}>
          {text.room.everybody}
          {more > 0 && roster.length > 0 && <span class="soft">{text.room.crowdMore({ n: more })}</span>}
        </button>
      )}
    </section>
  );
}
