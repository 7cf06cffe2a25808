import type { Text } from "./catalogue.ts";

/**
 * refusals returns the sentence for each problem type of the API, and for each cause in a problem's `errors[].code`. The build fails
 * unless these are exactly the ones in the OpenAPI document (see refusals.mjs).
 */
export function refusals(text: Text): Record<"types" | "causes", Record<string, string>> {
  const say = text.refused;
  const all = (sentence: string, types: string) => Object.fromEntries(types.split(" ").map((type) => [type, sentence]));
  return {
    causes: {
      "too-long": say.long,
      blank: say.blank,
      "not-a-link": say.notALink,
      "floor-taken": say.floorTaken,
      silenced: text.moderation.youSilenced,
      raid: say.raid,
      locked: say.locked,
    },
    types: {
      ...all(text.trouble.name, "missing-token expired-token invalid-token revoked-token"),
      ...all(text.name.refused, "sign-in-refused not-signed-in"),
      ...all(say.forbidden, "forbidden operator-only wrong-room not-yours configured"),
      ...all(say.off, "recording-off pictures-off sign-in-off fence-off webhooks-off operations-off"),
      ...all(say.missing, "unknown not-found no-attendance"),
      ...all(say.conflict, "conflict node-state"),
      ...all(say.tooFast, "rate-limited idempotency-running"),
      ...all(say.overloaded, "overloaded busy"),
      ...all(say.elsewhere, "elsewhere regions-away"),
      ...all(say.temporary, "captions-unavailable evidence-unavailable sign-in-unavailable"),
      ...all(say.unavailable, "log-unavailable upgrading"),
      ...all(text.trouble.slow, "timeout outcome-unknown"),
      ...all(text.trouble.network, "unreadable unknown-session"),
      ...all(say.tooLarge, "body-too-large too-large"),
      // These mean that the page has sent a request that the node does not understand.
      ...all(say.reload, "malformed unsupported-media-type idempotency-mismatch upgrade-required malformed-fragment empty media-type offer"),
      ...all(say.reload, "precondition-failed precondition-required"),
      "account-required": say.account,
      banned: text.gone.banned,
      "banned-everywhere": text.gone.bannedService,
      ended: text.news.ended,
      erased: text.gone.erased,
      "following-limit": text.follow.limit,
      full: say.full,
      "guests-off": text.name.accounts,
      internal: say.internal,
      invalid: say.invalid,
      "may-not-create": say.mayNotCreate,
      "new-guest": say.newGuest,
      "not-live": say.notLive,
      "not-over": say.notOver,
      "nothing-kept": text.room.nothingMissed,
      "poll-closed": text.polls.isClosed,
      "push-off": text.follow.disabled,
      "push-service": text.follow.unsupported,
      "questions-off": text.questions.off,
      "recording-unavailable": text.recording.incomplete,
      replaced: text.room.elsewhere,
      "too-many-streams": say.tooManyTabs,
      "too-soon": text.questions.tooSoon,
      "unknown-language": say.noLanguage,
      "unknown-room": text.gone.unknown,
    },
  };
}
