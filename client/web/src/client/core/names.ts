import type { Listener } from "./presence.ts";
import type { View } from "./view.ts";

/** NameSources holds everything that a page knows about names. */
export interface NameSources {
  view: View | null;
  roster: readonly Listener[];
  profiles: ReadonlyMap<string, { name?: string | undefined }>;
  /** met has the names that the page has seen or looked up. */
  met: ReadonlyMap<string, string>;
}

/**
 * findName returns a user's name from the most current source. It returns "" if the room has erased the name, and undefined if no source has it.
 * A bot without a name goes by its ID, which its operator has chosen.
 */
export function findName(user: string, { view, roster, profiles, met }: NameSources): string | undefined {
  const bot = view?.bots?.[user];
  const inRoom = view?.participants[user] ?? view?.requests[user];
  if (inRoom && !bot) return inRoom.name;
  const current = inRoom?.name || (bot && (bot.name || user)) || roster.find((one) => one.user === user)?.name || profiles.get(user)?.name;
  return current || met.get(user) || view?.talk[user]?.name || undefined;
}
