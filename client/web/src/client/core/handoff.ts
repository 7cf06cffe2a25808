import type { Summary } from "./api.ts";
import { segment } from "./calls.ts";
import type { RoomApi } from "./room-api.ts";
import type { HandoffRequest, View } from "./view.ts";

/** How long a listener has to decline a handoff, in seconds. */
export const declineSeconds = 10;

const requestOf = (user: string) => `/handoff-requests/${segment(user)}` as const;

/** requestHandoff asks the target's host to receive the listeners of the room `from`. */
export function requestHandoff(target: RoomApi, from: string): Promise<HandoffRequest> {
  return target.send("POST", "/handoff-requests", { from });
}

/** handoffStatus returns the current state of the user's request. */
export function handoffStatus(target: RoomApi, user: string): Promise<HandoffRequest> {
  return target.send("GET", requestOf(user));
}

/** answerHandoff answers the request of user. "block" also declines all later requests. Users can decline their own. */
export function answerHandoff(target: RoomApi, user: string, answer: "accept" | "decline" | "block"): Promise<unknown> {
  return answer === "accept"
    ? target.send("POST", `${requestOf(user)}/accept`)
    : target.send("POST", `${requestOf(user)}/decline`, { block: answer === "block" });
}

/** handOff ends the source room and sends its listeners to the room `to`. */
export function handOff(source: RoomApi, to: string): Promise<unknown> {
  return source.send("POST", "/handoff", { to });
}

/** receivesListeners reports whether a room can be the target of a handoff. */
export function receivesListeners({ state, locked, visibility = "public" }: Summary | View): boolean {
  return state === "live" && !locked && visibility === "public";
}

/** canFollow reports whether a handoff to the target should be offered to the user. */
export function canFollow(target: View, user: string | undefined): boolean {
  return receivesListeners(target) && !(user !== undefined && target.removed[user]?.ban);
}

/** pendingRequest returns the oldest request that the room's host can still answer. */
export function pendingRequest(view: View, now: number): HandoffRequest | undefined {
  return Object.values(view.handoffRequests ?? {})
    .filter(({ status, until }) => status === "pending" && Date.parse(until) > now)
    .sort((a, b) => Date.parse(a.until) - Date.parse(b.until))[0];
}
