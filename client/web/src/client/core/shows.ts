import type { OwnProfile } from "./api.ts";
import { segment } from "./calls.ts";
import type { PageApi } from "./page-api.ts";
import type { Schema } from "./schema.ts";

/** A show as the members of its team see it. */
export type Show = Schema<"ShowBody">;
export type Member = Show["team"][number];
export type ShowEdit = Partial<Omit<OwnProfile, "user" | "avatar" | "hidden">>;

/** ShowApi calls the routes of one show. */
export class ShowApi {
  readonly #api: PageApi;
  readonly #path;

  constructor(api: PageApi, show: string) {
    this.#api = api;
    this.#path = `/v1/shows/${segment(show)}` as const;
  }

  edit = (change: ShowEdit): Promise<Show> => this.#api.request("PATCH", this.#path, change);
  delete = (): Promise<void> => this.#api.request("DELETE", this.#path);
  invite = (): Promise<{ key: string }> => this.#api.request("POST", `${this.#path}/invitation`);
  revokeInvitation = (): Promise<Show> => this.#api.request("DELETE", `${this.#path}/invitation`);
  join = (key: string): Promise<Show> => this.#api.request("POST", `${this.#path}/team`, { key });
  setRole = (user: string, role: Member["role"]): Promise<Show> => this.#api.request("PUT", `${this.#path}/team/${segment(user)}`, { role });
  remove = (user: string): Promise<void> => this.#api.request("DELETE", `${this.#path}/team/${segment(user)}`);
  /** move moves the user's rooms into the show. Without rooms, it moves all public ones, and with page also the followers. */
  move = (what: { rooms?: string[]; page?: boolean }): Promise<{ moved: number; bansLeft?: number }> => this.#api.request("POST", `${this.#path}/move`, what);
}
