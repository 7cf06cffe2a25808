/**
 * Participation is the set of a user's requests to speak, questions and votes in one room, each named by the path of its request.
 * A CDN's copy of the room is the same for everyone, so a listener there needs this record to see their own part.
 */
export interface Participation {
  has(path: string): boolean;
  add(path: string): unknown;
  delete(path: string): unknown;
}

/** recordRequest updates a Participation after a request below a room's path has succeeded. */
export function recordRequest(participation: Participation, method: string, target: string): void {
  const path = /^\/(requests|questions|\w+\/[^/]+\/vote)(?=\?|$)/.exec(target)?.[0];
  if (path && method !== "GET") participation[method === "DELETE" ? "delete" : "add"](path);
}
