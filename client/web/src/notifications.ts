// This on-demand module connects the page to its notifications and its service worker.
import type { App } from "./app.ts";
import { claimsOf } from "./client/core/api.ts";
import { PushApi } from "./client/push/api.ts";
import { Notifications, registerWorker } from "./client/push/notifications.ts";
import { storage } from "./client/push/storage.ts";
import { productName } from "./text/text.ts";

let notifications: Notifications | undefined;

/**
 * notificationsOf returns the page's Notifications. From the first call on, it loads what each user of this page follows,
 * repairs the push subscription, and passes the page's language to the service worker.
 */
export function notificationsOf(app: App): Notifications {
  if (notifications) return notifications;
  const created = (notifications = new Notifications(new PushApi(app.api), async () => (app.state.value.door ?? (await app.api.door())).publicUrl));

  let language = "";
  let user = "";
  let owner: string | undefined;
  let cleared = Promise.resolve();
  const update = () => {
    const { identity, language: next } = app.state.value;
    if (next !== language) void storage.update((saved) => ({ ...saved, language: next, product: productName() ?? "Rotunda" }));
    language = next;
    if (owner !== app.owner) cleared = created.forgetOthers((owner = app.owner)).catch(() => undefined); // the next visit tries again
    if (!identity) user = "";
    if (!identity || identity.user === user || claimsOf(identity.token).room !== "") return; // a personal link is valid only in its room
    user = identity.user;
    cleared.then(() => created.refresh(identity)).catch(() => (user = "")); // the cached lists stay, and the next change of state tries again
  };
  update();
  app.state.subscribe(update);

  // The user may return from the browser's settings with permission, or the network may be back.
  const retry = () => {
    const { reason } = created.state.value;
    if (!document.hidden && (reason === "denied" || reason === "failed")) void created.subscribe();
  };
  document.addEventListener("visibilitychange", retry);
  window.addEventListener("online", retry);

  // The installed app needs the service worker for its offline page. Without it, the browser shows its own.
  if (matchMedia("(display-mode: standalone)").matches && "serviceWorker" in navigator) registerWorker().catch(() => undefined);
  return created;
}
