import type { View } from "./view.ts";

/** The API's limits on the languages of a room, and on the interpreters of a language. */
export const languagesMax = 8;
export const interpretersMax = 2;

export interface Interpreter {
  user: string;
  status: "onAir" | "standby" | "micOff" | "invited" | "absent";
}

/** interpretersOf returns the users who are assigned to a language, ordered by ID. */
export function interpretersOf(view: View, language: string): Interpreter[] {
  const assigned = view.interpretation?.interpreters ?? {};
  return Object.keys(assigned)
    .filter((user) => assigned[user] === language)
    .sort()
    .map((user) => ({ user, status: statusOf(view, user) }));
}

/** onAir returns the interpreter whose microphone is connected and unmuted, if a language has one. */
export function onAir(view: View, language: string): string | undefined {
  return interpretersOf(view, language).find(({ status }) => status === "onAir")?.user;
}

function statusOf(view: View, user: string): Interpreter["status"] {
  const person = view.participants[user];
  if (!person) return view.invitations[user] ? "invited" : "absent";
  return person.away ? "absent" : !person.live ? "micOff" : person.muted ? "standby" : "onAir";
}
