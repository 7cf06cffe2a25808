import type { Api } from "../core/api.ts";
import type { Call, Routes } from "../core/calls.ts";
import { query, segment } from "../core/calls.ts";
import { Problem } from "../core/problem.ts";
import type { Interests } from "./storage.ts";

/** What the mesh stores for a user. */
export interface Following extends Interests {
  subscriptions: number; // the number of the user's browsers that receive notifications
}

/** PushApi calls the routes for following and notifications. */
export class PushApi {
  readonly #api: Pick<Api, "request">;

  constructor(api: Pick<Api, "request">) {
    this.#api = api;
  }

  /** key returns the VAPID public key in base64url, or null if the mesh sends no notifications. */
  async key(): Promise<string | null> {
    try {
      return (await this.#api.request<{ key: string }>("GET", "/v1/push/key")).key;
    } catch (error) {
      if (error instanceof Problem && error.slug === "push-off") return null;
      throw error;
    }
  }

  list(): Promise<Following> {
    return this.#following("GET", "/v1/following");
  }

  /** followers returns the number of followers of the user, or of their show. A node counts a large audience over several requests. */
  async followers(show?: string): Promise<number> {
    const { count, incomplete } = await this.#api.request<{ count: number; incomplete?: boolean }>("GET", `/v1/followers${query({ show })}`);
    return incomplete ? this.followers(show) : count;
  }

  setFollowed(host: string, followed: boolean): Promise<Following> {
    return this.#following(followed ? "PUT" : "DELETE", `/v1/following/hosts/${segment(host)}`);
  }

  setReminder(room: string, wanted: boolean): Promise<Following> {
    const id = segment(room);
    return wanted ? this.#following("PUT", `/v1/rooms/${id}/reminder`) : this.#following("DELETE", `/v1/following/reminders/${id}`);
  }

  subscribe(subscription: PushSubscriptionJSON): Promise<Following> {
    return this.#following("PUT", "/v1/push/subscription", { subscription });
  }

  async #following(...call: Call<Routes>): Promise<Following> {
    const response = await this.#api.request<{ hosts?: string[] | null; reminders?: string[] | null; subscriptions?: number }>(...call);
    return { hosts: response.hosts ?? [], rooms: response.reminders ?? [], subscriptions: response.subscriptions ?? 0 };
  }
}
