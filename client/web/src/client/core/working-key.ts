import type { Fetch } from "./api.ts";
import { Api } from "./api.ts";
import { Problem } from "./problem.ts";

/**
 * workingKey returns the first of keys that admits a stranger to a private room, or "". A stored key may have been replaced on another device, which
 * a user whom the room admits anyway would not notice.
 */
export async function workingKey(base: string, room: string, keys: readonly string[], fetch?: Fetch): Promise<string> {
  for (const key of new Set(keys.filter(Boolean))) {
    try {
      await new Api({ base: () => base, key: () => key, token: () => undefined, ...(fetch && { fetch }) }).room(room);
      return key;
    } catch (error) {
      if (!(error instanceof Problem) || error.status !== 404) throw error;
    }
  }
  return "";
}
