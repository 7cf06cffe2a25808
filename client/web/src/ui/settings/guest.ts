import type { App } from "../../app.ts";
import type { Identity } from "../../client/core/api.ts";
import { claimsOf, isGuest } from "../../client/core/api.ts";
import { Problem, Said } from "../../client/core/problem.ts";
import { text } from "../../text/text.ts";

/** isOwnGuest reports whether the user is a guest whose token is not limited to one room. */
export function isOwnGuest(identity: Identity | undefined): boolean {
  return identity !== undefined && isGuest(identity.user) && claimsOf(identity.token).room === "";
}

/** validToken returns the user's token. Any API call renews the token first if it has expired. */
export async function validToken(app: App): Promise<string> {
  await app.api.profile();
  return app.state.value.identity?.token ?? "";
}

/** withCookies makes a request that needs both the guest's token and their cookies, and explains a refusal. */
export async function withCookies<T>(app: App, request: (token: string) => Promise<T>): Promise<T> {
  try {
    return await request(await validToken(app));
  } catch (error) {
    throw error instanceof Problem && error.slug === "forbidden" ? new Said(text.devices.noCookies) : error;
  }
}
