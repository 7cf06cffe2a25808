import type { Following, PushApi } from "./api.ts";
import type { Saved, Storage } from "./storage.ts";

/** The part of a PushSubscription that this file uses. */
export type BrowserSubscription = Pick<PushSubscription, "endpoint" | "options" | "toJSON" | "unsubscribe">;

/** The part of a PushManager that this file uses. */
export interface Subscriber {
  getSubscription(): Promise<BrowserSubscription | null>;
  subscribe(options: { userVisibleOnly: boolean; applicationServerKey: Uint8Array<ArrayBuffer> }): Promise<BrowserSubscription>;
}

/**
 * subscribe registers the browser's push subscription for the API's user. It creates a subscription if there is none, and
 * replaces one that was made for another VAPID key. The caller must have notification permission.
 */
export async function subscribe(storage: Storage, api: Pick<PushApi, "key" | "subscribe">, subscriber: Subscriber): Promise<void> {
  const key = await api.key();
  if (key === null) return;
  const applicationServerKey = Uint8Array.from(atob(key.replaceAll("-", "+").replaceAll("_", "/")), (character) => character.charCodeAt(0));
  let current = await subscriber.getSubscription();
  if (current && new Uint8Array(current.options.applicationServerKey ?? new ArrayBuffer(0)).join() !== applicationServerKey.join()) {
    await current.unsubscribe(); // a browser has only one subscription per site
    current = null;
  }
  current ??= await subscriber.subscribe({ userVisibleOnly: true, applicationServerKey });
  await api.subscribe(current.toJSON());
  const { endpoint } = current;
  await storage.update((saved) => ({ ...saved, endpoint }));
}

/**
 * wantsSubscription reports whether a visit should register the browser's subscription without being asked. endpoint is
 * that of the browser's current subscription. A host may have a subscription without following anyone. If the mesh has lost
 * that subscription although it is unchanged, the user has deleted their profile, and it must stay deleted.
 */
export function wantsSubscription(saved: Saved, following: Following, endpoint: string | undefined): boolean {
  if (following.hosts.length + following.rooms.length > 0) return true;
  return saved.endpoint !== undefined && (following.subscriptions > 0 || endpoint !== saved.endpoint);
}

/** exclusively runs work while no other tab or worker of this site changes the subscription. */
export function exclusively(work: () => Promise<void>): Promise<void> {
  return navigator.locks.request("rotunda.subscription", work);
}
