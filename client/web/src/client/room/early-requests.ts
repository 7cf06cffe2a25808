// A new visitor's page sends its first requests from the inline script, so that the responses arrive while the main script downloads.
import type { Fetch } from "../core/api.ts";
import { isPrivate, placeOf } from "../core/place.ts";
import { storedKeys } from "./storage.ts";

interface EarlyRequest {
  url: string;
  response: Promise<Response>;
  abort: () => void;
}

declare global {
  /** earlyRequests holds the requests that the main script has not taken over yet, by path. */
  var earlyRequests: Map<string, EarlyRequest> | undefined;
}

/** sendEarlyRequests asks for the sign-in options and opens the room's event feed, unless the page will send a token or use a CDN. */
export function sendEarlyRequests(): void {
  const { room, token, withdrawal, signIn, invitation, key } = placeOf(location.href);
  const known = token || withdrawal || signIn || storedKeys().some((stored) => stored.startsWith("rotunda.identity"));
  if (room === null || known || document.querySelector("meta[name=cdn]")) return;
  const requests = (globalThis.earlyRequests = new Map<string, EarlyRequest>());
  const send = (path: string, query: string, Accept: string) => {
    const controller = new AbortController();
    const url = location.origin + path + query;
    const response = fetch(url, { headers: { Accept }, cache: "no-store", signal: controller.signal });
    response.catch(() => undefined); // the main script handles the error
    requests.set(path, { url, response, abort: () => controller.abort() });
  };
  const admission = isPrivate(room) ? `&key=${encodeURIComponent(invitation || key)}` : "";
  send(`/v1/rooms/${room}/events`, `?brief=true${admission}`, "text/event-stream");
  send("/v1/door", "", "application/json");
}

/** withEarlyRequests returns a fetch function that uses each early request once. It cancels one that differs from the request that replaces it. */
export function withEarlyRequests(send: Fetch): Fetch {
  return (url, init = {}) => {
    const { pathname } = new URL(url);
    const early = globalThis.earlyRequests?.get(pathname);
    globalThis.earlyRequests?.delete(pathname);
    if (early?.url === url && !new Headers(init.headers).has("Authorization") && !init.signal?.aborted) {
      init.signal?.addEventListener("abort", early.abort);
      return early.response;
    }
    early?.abort();
    return send(url, init);
  };
}
