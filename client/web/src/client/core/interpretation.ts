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

/**
 * matchChannel returns the offered tag that equals wanted, or else its base language, or else a variant of that, or "". Audio has no
 * script, so the first load does not need matchLanguage.
 */
export function matchChannel(offered: readonly string[] | undefined, wanted: string): string {
  const lower = wanted.toLowerCase().replaceAll("_", "-");
  const [base] = lower.split("-");
  return (
    offered?.find((tag) => tag.toLowerCase() === lower) ?? offered?.find((tag) => tag === base) ?? offered?.find((tag) => tag.startsWith(`${base}-`)) ?? ""
  );
}
