// The service worker shows push notifications and an offline page. It caches nothing, so an upgrade of the nodes takes
// effect with the next page load. It handles only navigations to the app's pages, never API or media requests.
import type { Identity } from "../client/core/api.ts";
import { Api, isGuest } from "../client/core/api.ts";
import { PushApi } from "../client/push/api.ts";
import type { Saved } from "../client/push/storage.ts";
import { storage } from "../client/push/storage.ts";
import { exclusively, subscribe } from "../client/push/subscription.ts";
import type { Catalogue, Language, Text } from "../text/catalogue.ts";
import { directionOf, inUse, pick } from "../text/catalogue.ts";
import type { Notice } from "./notice.ts";
import { noticeOf } from "./notice.ts";
import { isPage, offlinePage } from "./offline.ts";

declare const self: ServiceWorkerGlobalScope;
/** The section "worker" of each language. The build defines it. */
declare const MESSAGES: Record<Language, Catalogue["worker"]>;

/** wordsFor returns the messages in the language that the page last used. */
function wordsFor(saved: Saved): { language: Language; words: Text["worker"] } {
  const language = pick([saved.language, ...navigator.languages]);
  return { language, words: inUse({ worker: MESSAGES[language] } as Catalogue, language).worker };
}

async function notify(payload: string): Promise<void> {
  const saved = await storage.load();
  const { language, words } = wordsFor(saved);
  const notice = noticeOf(payload, saved, words);
  const actions = notice.unfollow === undefined ? [] : [{ action: "unfollow", title: words.unfollow }];
  const options = {
    body: notice.body,
    tag: notice.tag,
    data: notice,
    actions,
    lang: language,
    dir: directionOf(language),
    icon: "/icons/192.png",
    badge: "/icons/badge.png",
  };
  await self.registration.showNotification(notice.title, options);
}

/** open focuses a window that shows the page, or opens one. It never navigates a window, which may be playing another room. */
async function open(path: string): Promise<void> {
  const windows = await self.clients.matchAll({ type: "window", includeUncontrolled: true });
  const showing = windows.find((each) => new URL(each.url).pathname === path);
  if (!(await showing?.focus().catch(() => undefined))) await self.clients.openWindow(path);
}

/** userApi returns the API for the page's last user. A guest's token is renewed with the cookies; an account's may have expired. */
async function userApi(): Promise<PushApi> {
  const saved = await storage.load();
  const apiWith = (token?: string) => new Api({ base: () => location.origin, token: () => token });
  const renewed = isGuest(saved.user ?? "")
    ? await apiWith()
        .request<{ guest?: Identity }>("POST", "/v1/guests/token", {})
        .catch(() => undefined)
    : undefined;
  return new PushApi(apiWith(renewed?.guest?.user === saved.user ? renewed?.guest?.token : saved.token));
}

/** unfollow opens the host's page if it fails, so that the user sees that they still follow the host, and can try again. */
async function unfollow(host: string): Promise<void> {
  try {
    const { hosts, rooms } = await (await userApi()).setFollowed(host, false);
    await storage.update((saved) => ({ ...saved, hosts, rooms }));
  } catch {
    await open(`/u/${encodeURIComponent(host)}`);
  }
}

/** resubscribe replaces a subscription that the push service has ended. If it fails, the next visit does so. */
async function resubscribe(): Promise<void> {
  if ((await storage.load()).endpoint === undefined) return;
  const api = await userApi();
  await exclusively(() => subscribe(storage, api, self.registration.pushManager));
}

async function navigate(request: Request): Promise<Response> {
  try {
    return await fetch(request);
  } catch {
    const { language, words } = wordsFor(await storage.load());
    return offlinePage(language, words, crypto.randomUUID());
  }
}

self.addEventListener("install", (event) => {
  // With static routing, the browser does not even start the worker for other requests. It is only an optimization.
  const routing = event as { addRoutes?(rules: object[]): Promise<void> };
  const direct = ["cors", "no-cors", "same-origin"].map((requestMode) => ({ condition: { requestMode }, source: "network" }));
  event.waitUntil(Promise.allSettled([routing.addRoutes?.(direct), self.skipWaiting()]));
});

self.addEventListener("fetch", (event) => {
  const { request } = event;
  if (request.mode === "navigate" && request.method === "GET" && isPage(new URL(request.url).pathname)) event.respondWith(navigate(request));
});

self.addEventListener("push", (event) => event.waitUntil(notify(event.data?.text() ?? "")));

self.addEventListener("pushsubscriptionchange", (event) => event.waitUntil(resubscribe()));

self.addEventListener("notificationclick", (event) => {
  const notice = event.notification.data as Notice;
  event.notification.close();
  event.waitUntil(event.action === "unfollow" && notice.unfollow !== undefined ? unfollow(notice.unfollow) : open(notice.path));
});
