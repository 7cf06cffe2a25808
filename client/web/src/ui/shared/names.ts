// Every screen names users through this file, so that none shows a user ID.
import { useEffect, useReducer } from "preact/hooks";
import type { App } from "../../app.ts";
import { findName } from "../../client/core/names.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useApp, useStore } from "./hooks.ts";

/** Each lookup queries the whole mesh, so they run one at a time, below the node's rate limit. */
const lookupEveryMs = 250;

/** shownName returns the text for a name that may be missing, for example because its user was deleted. */
export const shownName = (name: string | undefined): string => name || text.name.unnamed;

/** knownName returns a user's name if the page has it. */
export function knownName(app: App, session: Session, user: string): string | undefined {
  return findName(user, { view: session.shown.value.view, roster: session.presence.value.roster, profiles: app.profiles.store.value.known, met: app.names });
}

/**
 * useNames returns a function that names a user. The room stores no names of listeners, so it looks up those of users that the page lacks: in their
 * profiles and among the participants.
 */
export function useNames(session: Session, users: readonly string[]): (user: string) => string {
  const app = useApp();
  const [, render] = useReducer((n: number) => n + 1, 0);
  useStore(app.profiles.store);
  useStore(session.presence, ({ roster }) => roster);
  const missing = users.filter((user) => knownName(app, session, user) === undefined);
  const live = session.shown.value.view?.state === "live";
  useEffect(() => {
    for (const user of users) {
      const name = knownName(app, session, user);
      if (name) app.names.set(user, name); // the user may leave the sample
    }
  });
  useEffect(() => {
    app.profiles.want(missing);
    const queue = live ? [...missing] : [];
    const lookUp = async () => {
      const user = queue.shift();
      if (user === undefined) return;
      const page = await session.api.participants(user, "").catch(() => undefined);
      const name = page?.people.find((one) => one.user === user)?.name;
      if (name) render(app.names.set(user, name));
      setTimeout(() => void lookUp(), lookupEveryMs);
    };
    void lookUp();
    return () => void queue.splice(0);
  }, [users.join(), live]);
  return (user) => shownName(knownName(app, session, user));
}
