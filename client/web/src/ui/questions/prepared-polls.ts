import { useState } from "preact/hooks";
import { readJSON, store } from "../../client/room/storage.ts";

/** PreparedPoll is a poll that has not started. Only this browser knows it. */
export interface PreparedPoll {
  text: string;
  options: string[];
  live: boolean;
}

const key = "rotunda.polls";
/** The number of rooms whose prepared polls are kept. Those that were changed longest ago are deleted first. */
const roomsMax = 20;

const load = (): Array<[owner: string, polls: PreparedPoll[]]> => {
  const stored = readJSON<ReturnType<typeof load>>(key);
  return Array.isArray(stored) ? stored : [];
};

/** usePreparedPolls returns a user's prepared polls for a room, and a function that replaces them. */
export function usePreparedPolls(user: string | undefined, room: string): [PreparedPoll[], (polls: PreparedPoll[]) => void] {
  const owner = `${user} ${room}`;
  const [polls, setPolls] = useState(() => new Map(load()).get(owner) ?? []);
  const save = (next: PreparedPoll[]) => {
    const others = load().filter(([each]) => each !== owner);
    store(key, JSON.stringify((next.length > 0 ? [...others, [owner, next]] : others).slice(-roomsMax)));
    setPolls(next);
  };
  return [polls, save];
}
