import type { Profile, Summary } from "./api.ts";
import type { Routes, Segment } from "./calls.ts";
import { readProblem } from "./problem.ts";

/** A host's profile and public rooms. */
export interface Host extends Profile {
  show?: boolean;
  live: Summary[];
  upcoming: Summary[];
  replays: Summary[];
  calendar: string; // path on any node
  podcast?: string; // path on any node; absent if the mesh has no feeds
  podcastFormat?: "mp3" | "opus";
}

/** getHost returns the data of a host's page, or null if the user has no public rooms. segment is the user ID, encoded for a path. */
export async function getHost(base: string, segment: Segment): Promise<Host | null> {
  const response = await fetch(base + (`/v1/hosts/${segment}` satisfies Routes["GET"]), { signal: AbortSignal.timeout(10_000), cache: "no-store" });
  if (response.status === 404 || response.status === 422) return null;
  if (!response.ok) throw await readProblem(response);
  return (await response.json()) as Host;
}
