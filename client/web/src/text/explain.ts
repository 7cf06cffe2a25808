import type { Ban } from "../client/core/problem.ts";
import { Problem, Said } from "../client/core/problem.ts";
import { inWebView } from "../client/media/platform.ts";
import { locale, text } from "./text.ts";

/** explain returns a translated message for an error. A node's own messages are meant for programs and logs. */
export function explain(error: unknown): string {
  if (error instanceof Said) return error.message;
  if (error instanceof Problem) return refusal(error);
  if (error instanceof DOMException) {
    switch (error.name) {
      case "NotAllowedError":
        return inWebView() ? text.browser.noMicrophone : text.mic.denied;
      case "NotSupportedError":
        return text.mic.listensOnly;
      case "SecurityError":
        return globalThis.isSecureContext ? text.trouble.unknown : text.mic.unsupported;
      case "NotFoundError":
      case "OverconstrainedError":
        return text.mic.none;
      case "NotReadableError":
        return text.mic.busy;
      case "TimeoutError":
        return text.trouble.slow;
    }
  }
  if (error instanceof TypeError) return text.trouble.network; // fetch throws a TypeError on network failure
  return text.trouble.unknown;
}

/** contactOf returns the address for an appeal as the user reads it. */
export function contactOf({ contact }: Ban): string {
  return contact.replace(/^(mailto:|https:\/\/)/, "");
}

/** explainBan returns the message for a ban from the mesh. */
export function explainBan(ban: Ban): string {
  const parts = [text.gone.bannedService, ban.reason && text.gone.reason({ reason: ban.reason }), ban.contact && `${text.gone.appeal} ${contactOf(ban)}`];
  return parts.filter(Boolean).join(" · ");
}

/** refusal returns the message for a node's problem type. */
function refusal({ slug, code, retryAt, ban, message }: Problem): string {
  const say = text.refused;
  if (ban) return explainBan(ban);
  switch (slug) {
    case "invalid":
      return code === "too-long" ? say.long : code === "blank" ? say.blank : code === "not-a-link" ? say.notALink : say.invalid;
    case "forbidden": // a raid and a lock have no problem types of their own
      return message.includes("cannot join during a raid") ? say.raid : message.includes("room is locked") ? say.locked : say.forbidden;
    case "operator-only":
    case "wrong-room":
    case "may-not-create":
      return say.forbidden;
    case "banned":
    case "banned-everywhere":
      return text.gone.banned;
    case "new-guest":
      return say.newGuest;
    case "account-required":
      return say.account;
    case "guests-off":
      return text.name.accounts;
    case "unknown-room":
      return text.gone.unknown;
    case "full":
      return retryAt ? text.trouble.budget({ time: new Date(retryAt + 59_999).toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" }) }) : say.full;
    case "unplayable":
      return text.browser.noAudio;
    case "outcome-unknown":
      return text.trouble.slow;
    case "log-unavailable":
      return say.unavailable;
    case "ended":
      return text.news.ended;
  }
  return text.trouble.unknown;
}
