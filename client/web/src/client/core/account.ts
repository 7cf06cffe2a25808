import type { Api, Identity } from "./api.ts";
import type { Call, Routes } from "./calls.ts";
import { readProblem } from "./problem.ts";

/** A token that signs a guest in on another device. */
export interface Transfer {
  transfer: string;
  expires: string;
}

/** call sends a request to the node that served the page, because no other node receives the guest's cookies. */
async function call(...[method, path, token, body]: Call<Routes, [token?: string | undefined, body?: unknown]>): Promise<Response> {
  const headers = { ...(token ? { Authorization: `Bearer ${token}` } : {}), ...(body ? { "Content-Type": "application/json" } : {}) };
  const response = await fetch(path, { method, headers, body: body ? JSON.stringify(body) : null, signal: AbortSignal.timeout(10_000) });
  if (!response.ok) throw await readProblem(response);
  return response;
}

/** createTransfer starts signing the guest in on another device. The guest's earlier transfers stop working. */
export async function createTransfer(token: string): Promise<Transfer> {
  return (await call("POST", "/v1/guests/transfers", token)).json() as Promise<Transfer>;
}

/** recoveryCreated returns when the user's recovery key was created, or undefined if they have none. */
export async function recoveryCreated(api: Pick<Api, "request">): Promise<string | undefined> {
  return (await api.request<{ created?: string }>("GET", "/v1/guests/recovery")).created;
}

/** createRecoveryKey returns a new recovery key. The previous one stops working. */
export async function createRecoveryKey(token: string): Promise<string> {
  return ((await (await call("POST", "/v1/guests/recovery", token)).json()) as { key: string }).key;
}

/** isRecoveryKey distinguishes a recovery key from a transfer token. Both use the same kind of link. */
export function isRecoveryKey(transfer: string): boolean {
  return transfer.startsWith("recovery.");
}

/** redeemTransfer signs this browser in as the guest who created a transfer token or a recovery key. */
export async function redeemTransfer(transfer: string): Promise<Identity> {
  const [kind, body] = isRecoveryKey(transfer) ? (["recovery", { key: transfer }] as const) : (["transfers", { transfer }] as const);
  const { user, name, token } = (await (await call("POST", `/v1/guests/${kind}/redeem`, undefined, body)).json()) as Identity;
  return { user, name, token };
}

/** signOutEverywhere revokes the guest's tokens on all devices and replaces their recovery key, in one step. It returns the new key, or "" if they had none. */
export async function signOutEverywhere(token: string): Promise<string> {
  return ((await (await call("POST", "/v1/guests/sign-out", token)).json()) as { key?: string }).key ?? "";
}

/** signOut removes the guest from this browser's cookies. If a bearer token is given, it first revokes the user's tokens on all devices. */
export async function signOut(everywhere?: string): Promise<void> {
  if (everywhere) await call("POST", "/v1/profile/sign-out", everywhere);
  await call("DELETE", "/v1/guests/token");
}

/** transferLinkOf returns the link for another device. The token is in the fragment, which browsers do not send to servers. */
export function transferLinkOf(origin: string, transfer: string): string {
  return `${origin}/transfer#${transfer}`;
}

/** transferOf returns the token in a link's fragment, without any punctuation that a chat app has appended. It returns "" if there is none. */
export function transferOf(hash: string): string {
  return /^#([\w-]+\.[\w-]+\.[\w-]+)/.exec(hash)?.[1] ?? "";
}

/** destinationOf returns the path to open after a transfer: the room that the link's fragment names, with its keys, or the lobby. */
export function destinationOf(hash: string): string {
  const [, room, access] = /&room=([\w-]+)(?:&([\w=&-]+))?/.exec(hash) ?? [];
  return room ? `/r/${room}${access ? `#${access}` : ""}` : "/";
}
