import type { View } from "./view.ts";

/** What a new title applies to. */
export type TitleScope = "chapter" | "room" | "series";

/** titleScopes returns the scopes that a user can choose from, with the default first. It returns none if there is no choice. */
export function titleScopes({ state, recording, repeat }: View, owns: (owner: string) => boolean): TitleScope[] {
  const scopes: TitleScope[] = state === "live" && recording ? ["chapter", "room"] : ["room"];
  if (repeat && owns(repeat.host)) scopes.push("series");
  return scopes.length > 1 ? scopes : [];
}
