import type { Participation } from "../core/participation.ts";
import { readStored, store } from "./storage.ts";

const key = "rotunda.participation";
/** How many of the latest entries are kept, for all rooms together. */
const entriesMax = 200;

/** storedParticipation returns a Participation that survives a reload. user returns the current user. */
export function storedParticipation(room: string, user: () => string | undefined): Participation {
  const entry = (path: string) => `${user()} ${room}${path}`;
  const entries = () => readStored(key)?.split("\n") ?? [];
  const without = (path: string) => entries().filter((each) => each !== entry(path));
  return {
    has: (path) => entries().includes(entry(path)),
    add: (path) => store(key, [...without(path), entry(path)].slice(-entriesMax).join("\n")),
    delete: (path) => store(key, without(path).join("\n")),
  };
}
