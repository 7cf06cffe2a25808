import type { Identity } from "../core/api.ts";
import { Problem } from "../core/problem.ts";
import { Store } from "../core/store.ts";
import { inIOSTab } from "../media/platform.ts";
import { showFollowing } from "../room/following.ts";
import { hasStorage } from "../room/storage.ts";
import type { Following, PushApi } from "./api.ts";
import { storage } from "./storage.ts";
import type { Subscriber } from "./subscription.ts";
import { exclusively, subscribe, wantsSubscription } from "./subscription.ts";
import type { Obstacle } from "./support.ts";
import { obstacleOf } from "./support.ts";

/** Why this browser receives no notifications. "failed" means that the last attempt to subscribe failed. */
export type Reason = Obstacle | "failed";

/** The part of the Trusted Types API that this file uses. */
interface TrustedTypes {
  createPolicy(name: string, rules: { createScriptURL(): string }): { createScriptURL(input: string): string };
}

const workerPath = "/sw.js";
/** A browser that cannot reach its push service may never settle a call of its PushManager. */
const timeoutMs = 45_000;

let workerURL: string | undefined;

/** registerWorker installs the service worker, and resolves when it is active. */
export async function registerWorker(): Promise<ServiceWorkerRegistration> {
  // The page's only Trusted Types policy ignores its input, so it cannot create any other URL.
  const { trustedTypes } = globalThis as { trustedTypes?: TrustedTypes };
  workerURL ??= trustedTypes?.createPolicy("service-worker", { createScriptURL: () => workerPath }).createScriptURL("") ?? workerPath;
  await navigator.serviceWorker.register(workerURL);
  return navigator.serviceWorker.ready;
}

/** The subscriber installs the service worker only when it has to subscribe. */
const subscriber: Subscriber = {
  getSubscription: () => withTimeout(navigator.serviceWorker.getRegistration().then((worker) => worker?.pushManager.getSubscription() ?? null)),
  subscribe: (options) => withTimeout(registerWorker().then((worker) => worker.pushManager.subscribe(options))),
};

/** permission returns the notification permission, or undefined if the browser has no Web Push or forbids the storage that it needs. */
function permission(): NotificationPermission | undefined {
  return "serviceWorker" in navigator && "PushManager" in window && "Notification" in window && hasStorage() ? Notification.permission : undefined;
}

/** Notifications manages the page's notification permission and push subscription, and the cached list of followed hosts and reminders. */
export class Notifications {
  readonly state = new Store<{ reason: Reason | null; subscribing: boolean }>({ reason: null, subscribing: false });
  readonly #api: PushApi;
  readonly #publicUrl: () => Promise<string | undefined>;
  #service: Promise<{ enabled: boolean; publicUrl: string | undefined }> | undefined;
  #changes = 0; // counts the user's changes, so that a slow refresh does not undo one

  constructor(api: PushApi, publicUrl: () => Promise<string | undefined>) {
    this.#api = api;
    this.#publicUrl = publicUrl;
  }

  /** obstacle returns what prevents notifications. It asks the mesh only until it has received one response. */
  async obstacle(): Promise<Obstacle | null> {
    this.#service ??= Promise.all([this.#api.key(), this.#publicUrl()]).then(([key, publicUrl]) => ({ enabled: key !== null, publicUrl }));
    const service = await this.#service.catch((error: unknown) => {
      this.#service = undefined;
      throw error;
    });
    return obstacleOf({ ...service, origin: location.origin, secure: isSecureContext, iosTab: inIOSTab(), permission: permission() });
  }

  /** request asks for permission if that is the only obstacle, and returns the obstacle that remains. Call it during a tap. */
  async request(): Promise<Obstacle | null> {
    if ((await this.obstacle()) === "ask") await Notification.requestPermission();
    return this.obstacle();
  }

  /** subscribe registers this browser for the user's notifications. It returns why that was not possible, or null. */
  async subscribe(): Promise<Reason | null> {
    this.state.set({ subscribing: true });
    let reason: Reason | null;
    try {
      reason = await this.obstacle();
      if (reason === null) await exclusively(() => subscribe(storage, this.#api, subscriber));
    } catch (error) {
      reason = error instanceof Problem && error.slug === "push-service" ? "unsupported" : "failed";
    }
    showFollowing(await storage.load());
    this.state.set({ reason, subscribing: false });
    return reason;
  }

  /** changed caches the result of a change that the user has made. */
  async changed(identity: Identity, following: Following): Promise<void> {
    this.#changes++;
    await this.#cache(identity, following);
  }

  /** refresh loads what the user follows, and repairs the subscription if the browser or the mesh has replaced or lost it. */
  async refresh(identity: Identity): Promise<void> {
    const changes = this.#changes;
    const following = await this.#api.list();
    if (changes !== this.#changes) return;
    await this.#cache(identity, following);
    const saved = await storage.load();
    const current = saved.endpoint !== undefined && permission() === "granted" ? await subscriber.getSubscription() : null;
    if (wantsSubscription(saved, following, current?.endpoint)) await this.subscribe();
    else if (saved.endpoint !== undefined && changes === this.#changes) await this.#unsubscribe();
  }

  /** forgetOthers clears the cache and ends this browser's subscription, unless they belong to owner. The push service then reports it as gone. */
  async forgetOthers(owner: string): Promise<void> {
    const { user } = await storage.load();
    if (!user || user === owner) return;
    this.#changes++;
    showFollowing(await storage.update((saved) => ({ ...saved, hosts: [], rooms: [], token: "" }))); // first, because the push service may not respond
    await this.#unsubscribe();
    await storage.update((saved) => (saved.user === user ? { ...saved, user: "" } : saved));
  }

  async #unsubscribe(): Promise<void> {
    if (permission() === "granted") await exclusively(async () => void (await (await subscriber.getSubscription())?.unsubscribe()));
    showFollowing(await storage.update((saved) => ({ ...saved, endpoint: undefined })));
  }

  async #cache({ user, token }: Identity, { hosts, rooms }: Following): Promise<void> {
    const before = await storage.load();
    if (before.user && before.user !== user) await this.#unsubscribe(); // the previous user's notifications must stop
    showFollowing(await storage.update((saved) => ({ ...saved, user, token, hosts, rooms })));
  }
}

function withTimeout<T>(work: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new DOMException("The push service did not respond.", "TimeoutError")), timeoutMs);
    void work.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
