import type { View } from "./view.ts";

/** assignment returns the language to which a user is assigned as an interpreter, or "". The user may be off stage. */
export function assignment(view: View | null, user = ""): string {
  const interpreters = view?.interpretation?.interpreters ?? {};
  return Object.hasOwn(interpreters, user) ? interpreters[user]! : "";
}

/** interprets returns the language into which a user on stage speaks. It returns "" for floor speakers and listeners. */
export function interprets(view: View | null, user = ""): string {
  return view?.participants[user] ? assignment(view, user) : "";
}
