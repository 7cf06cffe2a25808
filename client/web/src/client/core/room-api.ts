import type { Excerpt } from "./excerpt.ts";
import type { AdmissionEdit, RoomDetails } from "./api.ts";
import { Problem } from "./problem.ts";
import type { Recorded, RecordingEdit } from "./recorded.ts";
import type { Role } from "./view.ts";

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

/** Call asks the node at base, or the one that is used now. */
type Call = (method: string, path: string, body?: unknown, base?: string, etag?: string) => Promise<Response>;

/**
 * RoomApi is what people do in one room, as far as the room's record keeps it or answers from it. Each call rejects as Api's do;
 * what it changed is seen on the feed.
 */
export class RoomApi {
  readonly #path: string;
  readonly #call: Call;

  constructor(path: string, call: Call) {
    this.#path = path;
    this.#call = call;
  }

  /** send calls one of the room's routes and returns the response body. Parts that load on demand build their calls on it. */
  send = <T>(method: string, path: string, body?: unknown): Promise<T> => this.#json(path, method, body);
  /** read gets one of the room's resources. The status is 304 if etag is still its tag. */
  read = (path: string, etag = ""): Promise<Response> => this.#call("GET", this.#path + path, undefined, undefined, etag);
  end = (): Promise<void> => this.#do("POST", "/end");
  /** erase deletes what is known of a room that is over, for good. */
  erase = (): Promise<void> => this.#do("DELETE", "");
  start = (): Promise<void> => this.#do("POST", "/start");
  edit = (change: RoomDetails & { skipLater?: boolean }): Promise<void> => this.#do("PATCH", "", change);
  /** repeat sets the schedule of a recurring room, or stops the series. */
  repeat = (repeat: RoomDetails["repeat"]): Promise<void> => this.#do(repeat ? "PUT" : "DELETE", "/repeat", repeat);
  /** recordSeries sets whether later occurrences are recorded. */
  recordSeries = (record: boolean): Promise<void> => this.#do("PATCH", "/repeat", { record });
  next = (): Promise<NextOccurrence> => this.#json("/next");
  revokeCaptionUrl = (): Promise<void> => this.#do("DELETE", "/captions/url");
  muteAll = (): Promise<void> => this.#do("POST", "/mute-all");
  lock = (locked: boolean): Promise<void> => this.#do(locked ? "PUT" : "DELETE", "/lock");
  /** setRecorded has the room recorded, or not any more. */
  setRecorded = (on: boolean): Promise<void> => this.#do(on ? "POST" : "DELETE", "/recording");
  /** agree lets one's own voice be recorded, or takes it out. */
  agree = (yes: boolean): Promise<void> => this.#do(yes ? "PUT" : "DELETE", "/recording/agreement");
  /** keyToAgreement returns a token that only withdraws the user's consent, from any browser. */
  keyToAgreement = async (): Promise<string> => (await this.#json<{ token: string }>("/recording/agreement", "POST")).token;
  /** downloadToken returns a token that opens only the recording's audio files, for an hour. */
  downloadToken = async (): Promise<string> => (await this.#json<{ token: string }>("/recording/download-token", "POST")).token;
  /** attendance returns the attendance report of an ended room as a CSV file. */
  attendance = async (): Promise<Blob> => (await this.read("/attendance.csv")).blob();
  /** recorded returns the index of the recording, or of one of its interpretation channels. */
  recorded = (language = ""): Promise<Recorded> => this.#json<Recorded>(`/recording${language && `?lang=${encodeURIComponent(language)}`}`);
  /** editRecording trims it, names its chapters, or says who may hear it. */
  editRecording = (change: RecordingEdit): Promise<void> => this.#do("PATCH", "/recording", change);
  /** dropRecording deletes what was recorded, for good. */
  dropRecording = (): Promise<void> => this.#do("DELETE", "/recording.opus");
  refresh = (): Promise<void> => this.#do("POST", "/refresh");

  /** request asks to speak; note says what about, "" nothing. */
  request = (note: string): Promise<void> => this.#do("POST", "/requests?brief=true", note === "" ? {} : { note });

  withdraw = (): Promise<void> => this.#do("DELETE", "/requests?brief=true");
  approve = (user: string): Promise<void> => this.#do("POST", `/requests/${encodeURIComponent(user)}/approve`);
  deny = (user: string, reason = ""): Promise<void> => this.#do("POST", `/requests/${encodeURIComponent(user)}/deny`, because(reason));

  denyAll = (): Promise<void> => this.#do("POST", "/deny-all");

  /** admit changes who can find and enter the room. */
  admit = (change: AdmissionEdit): Promise<void> => this.#do("PATCH", "/admission", change);

  /** openLink makes the link for speakers, and answers when: what tells it from the one before. */
  openLink = async (key: string): Promise<string> => {
    const room = (await (await this.#call("PUT", `${this.#path}/speaker-link`, { key })).json()) as { speakerLink?: { at?: string } };
    return room.speakerLink?.at ?? "";
  };
  closeLink = (): Promise<void> => this.#do("DELETE", "/speaker-link");
  takeLink = (key: string): Promise<void> => this.#do("POST", "/speaker-link", { key });

  invite = (user: string): Promise<void> => this.#do("POST", "/invitations", { user });
  accept = (user: string): Promise<void> => this.#do("POST", `/invitations/${encodeURIComponent(user)}/accept`);
  /** decline says no to an invitation; of another's it takes it back. */
  decline = (user: string): Promise<void> => this.#do("POST", `/invitations/${encodeURIComponent(user)}/decline`);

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
  unban = (user: string): Promise<void> => this.#do("DELETE", `/bans/${encodeURIComponent(user)}`);

  /** addLanguage adds an interpretation channel. language is a BCP 47 tag. */
  addLanguage = (language: string): Promise<void> => this.#do("PUT", `/languages/${encodeURIComponent(language)}`);
  removeLanguage = (language: string): Promise<void> => this.#do("DELETE", `/languages/${encodeURIComponent(language)}`);
  /** assignInterpreter invites a listener to interpret into a language, or moves a speaker to its channel. */
  assignInterpreter = (user: string, language: string): Promise<void> => this.#do("PUT", `/interpreters/${encodeURIComponent(user)}`, { language });
  removeInterpreter = (user: string): Promise<void> => this.#do("DELETE", `/interpreters/${encodeURIComponent(user)}`);

  pin = (url: string, note: string): Promise<void> => this.#do("POST", "/pins", { url, ...(note === "" ? {} : { note }) });
  approvePin = (pin: string): Promise<void> => this.#do("POST", `/pins/${encodeURIComponent(pin)}/approve`);
  unpin = (pin: string): Promise<void> => this.#do("DELETE", `/pins/${encodeURIComponent(pin)}`);

  rotate = (turn: number): Promise<void> => this.#do("POST", "/rotation", { turn });
  nextTurn = (): Promise<void> => this.#do("POST", "/rotation/next");
  extendTurn = (by: number): Promise<void> => this.#do("POST", "/rotation/extend", { by });
  stopRotation = (): Promise<void> => this.#do("DELETE", "/rotation");

  react = (emoji: string): Promise<void> => this.#do("POST", "/reactions", { emoji });

  /** participants answers one page of who is in the room and whose name or bio holds the search. */
  async participants(search: string, cursor: string): Promise<{ people: Present[]; next: string; complete: boolean }> {
    const query = new URLSearchParams({ limit: "50" });
    if (search !== "") query.set("q", search);
    if (cursor !== "") query.set("cursor", cursor);
    const body = await this.#json<{ participants?: Present[] | null; nextCursor?: string; complete?: boolean }>(`/participants?${query}`);
    return { people: body.participants ?? [], next: body.nextCursor ?? "", complete: body.complete !== false };
  }

  /** record answers a page of the moderation record, the oldest first. */
  async record(cursor: string): Promise<{ events: Decision[]; next: string }> {
    const query = new URLSearchParams({ limit: "100" });
    if (cursor !== "") query.set("cursor", cursor);
    const body = await this.#json<{ events?: Decision[] | null; nextCursor?: string }>(`/log?${query}`);
    return { events: body.events ?? [], next: body.nextCursor ?? "" };
  }

  /** listeningTime returns the room's listener-minutes: the good ones, and the bad ones by cause. */
  listeningTime(): Promise<Record<"good" | "speaker" | "cascade" | "node" | "network", number> & { unknown?: number }> {
    return this.#json("/playback/summary");
  }

  /**
   * excerpt returns about a minute of the recording from a time on, or null if there is nothing. language selects an interpretation
   * channel. If that has no audio, the result is the original.
   */
  async excerpt(base: string, since: number, language = ""): Promise<Excerpt | null> {
    try {
      const query = new URLSearchParams({ recorded: "true", since: new Date(since).toISOString(), ...(language && { lang: language }) });
      const response = await this.#call("GET", `${this.#path}/rewind.opus?${query}`, undefined, base);
      const time = (header: string) => Date.parse(response.headers.get(header) ?? "");
      return { ogg: new Uint8Array(await response.arrayBuffer()), from: time("Rotunda-From"), until: time("Rotunda-Until") };
    } catch (error) {
      if (!(error instanceof Problem) || !["nothing-kept", "unknown-language"].includes(error.slug)) throw error;
      return language ? this.excerpt(base, since) : null;
    }
  }

  async #json<T>(path: string, method = "GET", body?: unknown): Promise<T> {
    const response = await this.#call(method, this.#path + path, body);
    return (response.status === 204 ? undefined : await response.json()) as T;
  }

  async #do(method: string, path: string, body?: unknown): Promise<void> {
    await (await this.#call(method, this.#path + path, body)).body?.cancel();
  }
}

function because(reason: string): { reason: string } | undefined {
  return reason === "" ? undefined : { reason };
}

function person(user: string): string {
  return `/participants/${encodeURIComponent(user)}`;
}
