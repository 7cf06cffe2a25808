import { useEffect } from "preact/hooks";
import { OpenRoom } from "../../client/room/open-room.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useApp } from "../shared/hooks.ts";
import { knownName, shownName } from "../shared/names.ts";

/** Declines notifies a host or co-host when a user declines an invitation. */
export function Declines({ session }: { session: Session }): null {
  const app = useApp();
  useEffect(() => {
    if (!(session instanceof OpenRoom)) return undefined;
    return session.on("event", ({ type, user, by }) => {
      if (type === "declined" && user && by === user) app.note(text.queue.declined({ name: shownName(knownName(app, session, user)) }));
    });
  }, [session]);
  return null;
}
