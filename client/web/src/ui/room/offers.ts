// The conditions of the room's actions. Each function returns why its action cannot work now, or "" if it can. They follow the rules in
// control/room, so that the page does not offer what a node would refuse.
import { assignment } from "../../client/core/interpretation.ts";
import type { View } from "../../client/core/view.ts";
import { mayAsk, outranks, roleOf } from "../../client/core/view.ts";
import { text } from "../../text/text.ts";

/** isSilenced reports whether a moderator keeps a user muted, on stage or in the audience. */
export function isSilenced(view: View, user = ""): boolean {
  return view.participants[user]?.silenced === true || view.silenced?.includes(user) === true;
}

/** whyNotUnmute allows a user to take the floor at their turn, from a lower role, and from a user without a microphone. */
export function whyNotUnmute(view: View, me = ""): string {
  if (isSilenced(view, me)) return text.moderation.youSilenced;
  const holder = view.participants[view.floor ?? ""];
  if (!holder?.live || view.floor === me || view.rotation?.user === me || assignment(view, me) || outranks(roleOf(view, me), holder.role)) return "";
  return text.turns.floor({ name: holder.name });
}

/** whyNotAsk lets a silenced user ask only where a host answers requests, because turns skip them. */
export function whyNotAsk(view: View, me: string | undefined): string {
  if (!mayAsk(view, me)) return view.raid ? text.room.raided : view.policy?.requests === "closed" ? text.room.closed : text.room.invitedOnly;
  return view.rotation && isSilenced(view, me) ? text.moderation.youSilenced : "";
}

/** whyNoPlace applies to approving a request and to accepting an invitation. */
export function whyNoPlace(view: View): string {
  return Object.keys(view.participants).length >= (view.policy?.speakersMax ?? Infinity) ? text.refused.stageFull : "";
}
