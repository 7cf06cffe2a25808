import type { Ban } from "../client/core/problem.ts";
import { Problem, Said } from "../client/core/problem.ts";
import { inWebView } from "../client/media/platform.ts";
import { refusals } from "./refusals.ts";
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

/** refusal returns the message for a node's problem. Its cause is more exact than its type, and a proxy's response has neither. */
function refusal({ status, slug, code, retryAt, ban }: Problem): string {
  if (ban) return explainBan(ban);
  if (retryAt) return text.trouble.budget({ time: new Date(retryAt + 59_999).toLocaleString(locale, { dateStyle: "medium", timeStyle: "short" }) });
  if (slug === "unplayable") return text.browser.noAudio; // the client raises this one itself
  const { types, causes } = refusals(text);
  return causes[code] ?? types[slug] ?? (status >= 502 ? text.refused.temporary : text.trouble.unknown);
}
