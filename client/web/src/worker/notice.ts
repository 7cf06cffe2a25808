import type { Saved } from "../client/push/storage.ts";
import type { Text } from "../text/catalogue.ts";

/** What a notification says and does. */
export interface Notice {
  title: string;
  body: string;
  tag: string; // a notification replaces an earlier one with the same tag
  path: string; // the page that a tap opens
  unfollow: string | undefined; // the host that the notification offers to unfollow
}

/**
 * noticeOf returns the notification for a push message. It returns one for any payload, because browsers end a subscription
 * whose messages show nothing. Messages about a room that is restricted to regions have no title and no host.
 */
export function noticeOf(payload: string, saved: Saved, words: Text["worker"]): Notice {
  const { kind, room, title, host, hostName, tag } = stringsOf(payload);
  const started = hostName ? words.live({ name: hostName }) : words.started;
  return {
    title: title || saved.product || "Rotunda",
    body: kind === "started" ? started : kind === "soon" ? words.soon : words.update,
    tag: tag || room || "update",
    path: room && /^[\w-]+$/.test(room) ? `/r/${room}` : "/",
    unfollow: kind === "started" && host && saved.hosts.includes(host) ? host : undefined,
  };
}

/** stringsOf returns the string members of a JSON object. */
function stringsOf(payload: string): Partial<Record<string, string>> {
  try {
    return Object.fromEntries(Object.entries(JSON.parse(payload) as object).filter(([, value]) => typeof value === "string"));
  } catch {
    return {};
  }
}
