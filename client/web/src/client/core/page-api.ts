import type { Listing, OwnProfile, OwnReport, Profile, Region, RoomDetails, Summary } from "./api.ts";
import { Api, roomPath, timeoutMs } from "./api.ts";
import type { Routes } from "./calls.ts";
import { query, segment } from "./calls.ts";
import type { Page } from "./listing.ts";
import { Problem } from "./problem.ts";
import type { View } from "./view.ts";
import { asView } from "./view.ts";

/** A node has MP3 only if ffmpeg is installed. */
export type RecordingFormat = "opus" | "m4a" | "mp3";

/** PageApi adds the calls that only our own page makes, so that the public client does not contain them. */
export class PageApi extends Api {
  readonly #options: ConstructorParameters<typeof Api>[0];

  constructor(options: ConstructorParameters<typeof Api>[0]) {
    super(options);
    this.#options = options;
  }

  /**
   * recording returns the URL of a recording's audio file. Players send no headers, so credential is a download token
   * for the URL, or true for the user's own token. edition must change with the file, because browsers cache media.
   */
  recording(room: string, credential: string | boolean, edition: number, format: RecordingFormat = "opus", language = ""): string {
    const token = credential === true ? this.#options.token() : credential;
    const path: Routes["GET"] =
      format === "mp3"
        ? `${roomPath(room)}/recording/files/${segment("replay.mp3")}${query({ edition, token, lang: language })}`
        : `${roomPath(room)}/recording.${format}${query({ edition, token, lang: language })}`;
    const url = this.#options.base() + path;
    return credential && credential !== true ? url : this.guarded(this.withKey(url)); // a download token needs no invitation
  }

  /** statisticsFile returns the statistics of a host's or a show's rooms as a CSV file. */
  async statisticsFile(owner: string): Promise<Blob> {
    return (await this.ask("GET", `/v1/hosts/${segment(owner)}/statistics.csv`, { signal: AbortSignal.timeout(60_000) })).blob();
  }

  /** track returns the URL of one speaker's track of a recording, given a download token. */
  track(room: string, user: string, token: string): string {
    return this.#options.base() + (`${roomPath(room)}/recording/tracks/${segment(user)}${query({ token })}` satisfies Routes["GET"]);
  }

  /** rooms returns one page of rooms, or null if the known page is unchanged. */
  async rooms({ state, filter, tag = "", search = "", languages, limit = 50, cursor = "", known = "" }: Listing): Promise<Page | null> {
    const headers: Record<string, string> = known === "" ? {} : { "If-None-Match": known };
    const order = languages && { order: "suggested", languages: languages.join(",") };
    const path = `/v1/rooms${query({ state, limit, ...filter, tag, cursor, q: search, ...order })}` as const;
    const response = await this.ask("GET", path, { headers, signal: AbortSignal.timeout(timeoutMs), cache: "no-store" });
    if (response.status === 304) return null;
    const body = (await response.json()) as { rooms?: Summary[] | null; total?: number; nextCursor?: string };
    const rooms = body.rooms ?? [];
    return { rooms, total: body.total ?? rooms.length, next: body.nextCursor ?? "", tag: response.headers.get("ETag") ?? "" };
  }

  /** people returns the profiles of up to a hundred users. It omits users who have none. */
  async people(users: readonly string[]): Promise<Profile[]> {
    return (await this.request<{ people?: Profile[] | null }>("GET", `/v1/people${query({ user: users })}`)).people ?? [];
  }

  /** reports returns the user's reports and their answers. */
  async reports(): Promise<OwnReport[]> {
    return (await this.request<{ reports: OwnReport[] }>("GET", "/v1/reports")).reports;
  }

  profile(): Promise<OwnProfile> {
    return this.request("GET", "/v1/profile");
  }

  editProfile(change: Partial<Pick<OwnProfile, "name" | "bio" | "hidden" | Extract<keyof OwnProfile, `podcast${string}`>>>): Promise<OwnProfile> {
    // The API would delete the name, but the page shows one for every user.
    if (change.name?.trim() === "") return Promise.reject(Object.assign(new Problem(422, "the name is blank", "invalid"), { code: "blank", field: "name" }));
    return this.request("PATCH", "/v1/profile", change);
  }

  /** setAvatar uploads the user's picture, or a show's cover; null deletes the current one. */
  async setAvatar(picture: Blob | null, show?: string): Promise<void> {
    const path = show ? (`/v1/shows/${segment(show)}/avatar` as const) : "/v1/profile/avatar";
    const signal = AbortSignal.timeout(timeoutMs);
    if (picture === null) await this.ask("DELETE", path, { signal });
    else await this.ask("PUT", path, { body: picture, signal, headers: { "Content-Type": picture.type || "image/png" } });
  }

  async createRoom(room: RoomDetails): Promise<View> {
    return asView(await this.request("POST", "/v1/rooms", room));
  }

  /** regions returns the regions to which a room can be restricted, and the node's own. It rejects if residency is off. */
  regions(): Promise<{ own: string; regions: Region[] }> {
    return this.request("GET", "/v1/regions");
  }
}
