import { locale, text } from "./text.ts";

/** hostLinkPrefix starts the ID of a user who came with a link for hosting. */
export const hostLinkPrefix = "h_";

/** linkExpiry says when a link for hosting expires. The time is in seconds, as in a token. */
export function linkExpiry(expires: number): string {
  return text.create.linkExpires({ time: new Date(expires * 1000).toLocaleString(locale, { dateStyle: "long", timeStyle: "short" }) });
}
