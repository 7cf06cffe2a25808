import type { Call, RoomRoutes, Segment } from "./calls.ts";
import { query, segment } from "./calls.ts";
import type { Excerpt } from "./excerpt.ts";
import type { AdmissionEdit, RoomDetails } from "./api.ts";
import { Problem } from "./problem.ts";
import type { Recorded, RecordingEdit } from "./recorded.ts";
import type { Banned, Role } from "./view.ts";

/** Somebody on the list of who is in a room. */
export interface Present {
  user: string;
  name: string;
  role: Role;
  muted: boolean;
  bot?: boolean;
  bio?: string;
  avatar?: string;
}

/** An entry of the moderation record. */
export interface Decision {
  seq: number;
  at: string;
  by?: string;
  type: string;
  user?: string;
  users?: string[];
  name?: string; // the names are those at the time of the event
  byName?: string;
  hold?: boolean; // of a mute: the user cannot undo it
  role?: Role;
  ban?: boolean;
  title?: string;
  policy?: Record<string, unknown>; // after the room was created or edited
  url?: string;
  language?: string;
  reason?: string;
  note?: string; // "link" of an invitation: by the link for speakers
}

/** Somebody and what they are called. */
interface Named {
  user: string;
  name: string;
}

/** The scheduled or live occurrence that follows an ended room. pending is true while it is being created. */
export interface NextOccurrence {
  next?: { id: string; state: "scheduled" | "live"; title: string; startsAt: string };
  pending: boolean;
}

/** The arguments of RoomApi.send. */
type RoomCall = Call<RoomRoutes>;
/** The path of RoomApi.read. */
type RoomPath = RoomRoutes["GET"];

/** Caller calls one of the room's routes at the node with the URL base, or at the current one. */
type Caller = (...call: Call<RoomRoutes, [body?: unknown, base?: string | undefined, etag?: string]>) => Promise<Response>;

/**
 * RoomApi is what people do in one room, as far as the room's record keeps it or answers from it. Each call rejects as Api's do;
 * what it changed is seen on the feed.
 */
export class RoomApi {
  readonly #call: Caller;

  /** @internal */
  constructor(call: Caller) {
    this.#call = call;
  }

  /** send calls one of the room's routes and returns the response body. */
  send = async <T>(...call: RoomCall): Promise<T> => {
    const response = await this.#call(...call);
    return (response.status === 204 ? undefined : await response.json()) as T;
  };
  /** read gets one of the room's resources. The status is 304 if etag is still its tag. */
  read = (path: RoomPath, etag = ""): Promise<Response> => this.#call("GET", path, undefined, undefined, etag);
  end = (): Promise<void> => this.#do("POST", "/end");
  /** erase deletes what is known of a room that is over, for good. */
  erase = (): Promise<void> => this.#do("DELETE", "");
  start = (): Promise<void> => this.#do("POST", "/start");
  edit = (change: RoomDetails & { skipLater?: boolean }): Promise<void> => this.#do("PATCH", "", change);
  /** repeat sets the schedule of a recurring room, or stops the series. */
  repeat = (repeat: RoomDetails["repeat"]): Promise<void> => this.#do(repeat ? "PUT" : "DELETE", "/repeat", repeat);
  /** recordSeries sets whether later occurrences are recorded. */
  recordSeries = (record: boolean): Promise<void> => this.#do("PATCH", "/repeat", { record });
  next = (): Promise<NextOccurrence> => this.send("GET", "/next");
  revokeCaptionUrl = (): Promise<void> => this.#do("DELETE", "/captions/url");
  muteAll = (): Promise<void> => this.#do("POST", "/mute-all");
  lock = (locked: boolean): Promise<void> => this.#do(locked ? "PUT" : "DELETE", "/lock");
  /** setRecorded has the room recorded, or not any more. */
  setRecorded = (on: boolean): Promise<void> => this.#do(on ? "POST" : "DELETE", "/recording");
  /** agree lets one's own voice be recorded, or takes it out. */
  agree = (yes: boolean): Promise<void> => this.#do(yes ? "PUT" : "DELETE", "/recording/agreement");
  /** keyToAgreement returns a token that only withdraws the user's consent, from any browser. */
  keyToAgreement = async (): Promise<string> => (await this.send<{ token: string }>("POST", "/recording/agreement")).token;
  /** downloadToken returns a token that opens only the recording's audio files, for an hour. */
  downloadToken = async (): Promise<string> => (await this.send<{ token: string }>("POST", "/recording/download-token")).token;
  /** attendance returns the attendance report of an ended room as a CSV file. */
  attendance = async (): Promise<Blob> => (await this.read("/attendance.csv")).blob();
  /** recorded returns the index of the recording, or of one of its interpretation channels. */
  recorded = (language = ""): Promise<Recorded> => this.send("GET", `/recording${query({ lang: language })}`);
  /** editRecording trims it, names its chapters, or says who may hear it. */
  editRecording = (change: RecordingEdit): Promise<void> => this.#do("PATCH", "/recording", change);
  /** dropRecording deletes what was recorded, for good. */
  dropRecording = (): Promise<void> => this.#do("DELETE", "/recording.opus");
  refresh = (): Promise<void> => this.#do("POST", "/refresh");

  /** request asks to speak; note says what about, "" nothing. */
  request = (note: string): Promise<void> => this.#do("POST", `/requests${query({ brief: true })}`, note === "" ? {} : { note });

  withdraw = (): Promise<void> => this.#do("DELETE", `/requests${query({ brief: true })}`);
  approve = (user: string): Promise<void> => this.#do("POST", `/requests/${segment(user)}/approve`);
  deny = (user: string, reason = ""): Promise<void> => this.#do("POST", `/requests/${segment(user)}/deny`, because(reason));

  denyAll = (): Promise<void> => this.#do("POST", "/deny-all");

  /** admit changes who can find and enter the room. */
  admit = (change: AdmissionEdit): Promise<void> => this.#do("PATCH", "/admission", change);

  /** openLink makes the link for speakers, and answers when: what tells it from the one before. */
  openLink = async (key: string): Promise<string> => {
    const room = await this.send<{ speakerLink?: { at?: string } }>("PUT", "/speaker-link", { key });
    return room.speakerLink?.at ?? "";
  };
  closeLink = (): Promise<void> => this.#do("DELETE", "/speaker-link");
  takeLink = (key: string): Promise<void> => this.#do("POST", "/speaker-link", { key });

  invite = (user: string): Promise<void> => this.#do("POST", "/invitations", { user });
  accept = (user: string): Promise<void> => this.#do("POST", `/invitations/${segment(user)}/accept`);
  /** decline says no to an invitation; of another's it takes it back. */
  decline = (user: string): Promise<void> => this.#do("POST", `/invitations/${segment(user)}/decline`);

  setRole = (user: string, role: Role): Promise<void> => this.#do("PUT", `${person(user)}/role`, { role });
  mute = (user: string, reason = ""): Promise<void> => this.#do("POST", `${person(user)}/mute`, because(reason));
  /** unmute opens one's own microphone; nobody can open another's. */
  unmute = (self: string): Promise<void> => this.#do("DELETE", `${person(self)}/mute`);
  /** warn and remove say what the person is called: the room knows no listeners' names. */
  warn = ({ user, name }: Named, reason: string, everybody: boolean): Promise<void> =>
    this.#do("POST", `${person(user)}/warn`, { reason, public: everybody, name });
  remove = ({ user, name }: Named, how: { ban: boolean; everywhere: boolean; reason: string }): Promise<void> =>
    this.#do("DELETE", person(user), { ban: how.ban, everywhere: how.everywhere, name, ...because(how.reason) });
  /** unban lets somebody in again. */
  unban = (user: string): Promise<void> => this.#do("DELETE", `/bans/${segment(user)}`);

  /** addLanguage adds an interpretation channel. language is a BCP 47 tag. */
  addLanguage = (language: string): Promise<void> => this.#do("PUT", `/languages/${segment(language)}`);
  removeLanguage = (language: string): Promise<void> => this.#do("DELETE", `/languages/${segment(language)}`);
  /** assignInterpreter invites a listener to interpret into a language, or moves a speaker to its channel. */
  assignInterpreter = (user: string, language: string): Promise<void> => this.#do("PUT", `/interpreters/${segment(user)}`, { language });
  removeInterpreter = (user: string): Promise<void> => this.#do("DELETE", `/interpreters/${segment(user)}`);

  pin = (url: string, note: string): Promise<void> => this.#do("POST", "/pins", { url, ...(note === "" ? {} : { note }) });
  approvePin = (pin: string): Promise<void> => this.#do("POST", `/pins/${segment(pin)}/approve`);
  unpin = (pin: string): Promise<void> => this.#do("DELETE", `/pins/${segment(pin)}`);

  rotate = (turn: number): Promise<void> => this.#do("POST", "/rotation", { turn });
  nextTurn = (): Promise<void> => this.#do("POST", "/rotation/next");
  extendTurn = (by: number): Promise<void> => this.#do("POST", "/rotation/extend", { by });
  stopRotation = (): Promise<void> => this.#do("DELETE", "/rotation");

  react = (emoji: string): Promise<void> => this.#do("POST", "/reactions", { emoji });

  /** participants answers one page of who is in the room and whose name or bio holds the search. */
  async participants(search: string, cursor: string): Promise<{ people: Present[]; next: string; complete: boolean }> {
    const path = `/participants${query({ limit: 50, q: search, cursor })}` as const;
    const body = await this.send<{ participants?: Present[] | null; nextCursor?: string; complete?: boolean }>("GET", path);
    return { people: body.participants ?? [], next: body.nextCursor ?? "", complete: body.complete !== false };
  }

  /** record answers a page of the moderation record, the oldest first. */
  async record(cursor: string): Promise<{ events: Decision[]; next: string }> {
    const body = await this.send<{ events?: Decision[] | null; nextCursor?: string }>("GET", `/log${query({ limit: 100, cursor })}`);
    return { events: body.events ?? [], next: body.nextCursor ?? "" };
  }

  /** bans returns a page of the room's bans, newest first. */
  async bans(cursor: string): Promise<{ bans: Banned[]; next: string }> {
    const body = await this.send<{ bans: Banned[]; nextCursor?: string }>("GET", `/bans${query({ limit: 100, cursor })}`);
    return { bans: body.bans, next: body.nextCursor ?? "" };
  }

  /** listeningTime returns the room's listener-minutes: the good ones, and the bad ones by cause. */
  listeningTime(): Promise<Record<"good" | "speaker" | "cascade" | "node" | "network", number> & { unknown?: number }> {
    return this.send("GET", "/playback/summary");
  }

  /**
   * excerpt returns about a minute of the recording from a time on, or null if there is nothing. language selects an interpretation
   * channel. If that has no audio, the result is the original.
   */
  async excerpt(base: string, since: number, language = ""): Promise<Excerpt | null> {
    try {
      const response = await this.#call("GET", `/rewind.opus${query({ recorded: true, since: new Date(since).toISOString(), lang: language })}`, undefined, base);
      const time = (header: string) => Date.parse(response.headers.get(header) ?? "");
      return { ogg: new Uint8Array(await response.arrayBuffer()), from: time("Rotunda-From"), until: time("Rotunda-Until") };
    } catch (error) {
      if (!(error instanceof Problem) || !["nothing-kept", "unknown-language"].includes(error.slug)) throw error;
      return language ? this.excerpt(base, since) : null;
    }
  }

  async #do(...call: Call<RoomRoutes>): Promise<void> {
    await (await this.#call(...call)).body?.cancel();
  }
}

function because(reason: string): { reason: string } | undefined {
  return reason === "" ? undefined : { reason };
}

function person(user: string): `/participants/${Segment}` {
  return `/participants/${segment(user)}`;
}
