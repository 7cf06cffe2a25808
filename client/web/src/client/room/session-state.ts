import type { Api, Identity } from "../core/api.ts";
import type { Hearing } from "../core/hearing.ts";
import type { Line } from "../core/line.ts";
import { off } from "../core/line.ts";
import type { News } from "../core/news.ts";
import type { Participation } from "../core/participation.ts";
import type { Ban } from "../core/problem.ts";
import type { RoomApi } from "../core/room-api.ts";
import type { Route } from "../core/route.ts";
import type { Store } from "../core/store.ts";
import type { Change, Role, View } from "../core/view.ts";
import type { Voice } from "../core/voice.ts";
import { deriveVoice } from "../core/voice.ts";
import type { KeepAliveState } from "../media/keep-alive.ts";
import type { Kept } from "./kept.ts";
import type { Settings } from "./settings.ts";

/** Why a room is unavailable. */
export type Gone = "unknown" | "erased" | "removed" | "banned";

/** Behind is the position of earlier audio. */
export interface Behind {
  seconds: number; // the delay, or 0 while the audio loads
  at: number; // when the audio was live, by the node's clock
  controls: { paused: boolean; progress: number } | null; // set if the listener has asked for the audio
}

/** SessionState is everything that our page shows of one room. */
export interface SessionState {
  view: View | null;
  gone: Gone | null;
  kept: Kept | null;
  goneReason: string; // the host's reason for a removal or ban, or ""
  meshBan?: Ban | undefined; // set if gone is "banned" by the operator
  feed: Line; // the event stream's connection
  sound: Line; // the player's connection
  voice: Line; // the microphone's connection
  joined: boolean;
  blocked: boolean; // playback waits for a tap: the browser refuses to play, or the user paused it
  paused: boolean; // the user left by pressing pause in the system's media controls, and can resume there
  delayed: boolean; // the room plays as an HTTP stream, a few seconds behind
  cached: boolean; // the room comes from a CDN, because the mesh is full
  lockedOut: boolean; // the user has joined, but a lock keeps them out; playback starts when it no longer does
  behind: Behind | null; // set while earlier audio plays in place of the live audio
  missed: number; // the seconds of a gap that the listener can play on request, or 0
  lost: number; // the seconds of a recent gap that cannot be played, or 0
  bookmark: number; // where playback of the recording was interrupted, by the node's clock, or 0
  hearing: Hearing | null; // while the user is on stage: how well the listeners hear the room
  silent: boolean; // no packets arrive, and no other node is available
  restarts: boolean; // the only node has announced its shutdown
  speaking: readonly number[]; // SSRCs of the active speakers, synchronized with playback
  microphone: "off" | "asking" | "ready" | "on"; // ready: acquired but not yet connected
  track: MediaStreamTrack | null; // the captured microphone track
  playing: boolean; // a file or a tab is sent with the microphone, so the user's own mute applies only on this device
  voiceRefused: boolean; // the last attempt to connect the microphone reached a node, which answered with an error
  stalled: boolean; // the microphone is unmuted, but no node forwards its audio
  keeping: boolean; // this device keeps what the microphone sends, to fill gaps in the recording
  unsent: number; // the seconds of speech from an outage that wait for the user's decision
  resolveUnsent?: (add: boolean) => void; // adds that speech to the recording, or discards it
  noSignal: boolean; // the open microphone has delivered digital silence for a while, and nobody else speaks
  quiet: boolean; // nobody else has spoken for a while
  wasAway: boolean; // the user is muted because of a sleep or a long outage
  selfMuted: boolean; // the user has not unmuted on this device since they were last muted
  unconfirmed: boolean; // the user has unmuted and the room does not show it yet; the node keeps their speech until it does
  unmutesAtTurn: boolean; // the user has accepted that their next turn opens the microphone
  muting: boolean; // a mute or unmute request is in flight
  held: boolean; // the push-to-talk button or key is down
  node: string | null; // the name of the current node, if known
  region: string | null; // the region of that node
  mutedHint: boolean; // the user is talking into a muted microphone
  elsewhere: boolean; // the same user is speaking from another device
  interrupted: boolean; // the system has taken the microphone, for example for a phone call
  language: string; // the audio language that the user wants, or "" for the original; see Session.channel
  settings: Settings;
}

/** Auth provides the user's identity. */
export interface Auth {
  /** Whether the identity can be obtained and renewed before the user joins. */
  readonly eager?: boolean;
  /** Returns the identity, if it is known. */
  identity(): Identity | undefined;
  /** Obtains an identity if the page requires one, or if the user has joined without one. */
  identify(): Promise<unknown>;
  /** Discards an identity that the node has rejected, and reports whether a new one is available. */
  renew(): Promise<boolean>;
  /** Stores a refreshed token that the node has issued for the same user. */
  renewed(token: string): void;
}

/** The dependencies and callbacks of a Session. */
export interface SessionOptions {
  room: string;
  api: Api;
  route: Route;
  settings: Settings;
  auth: Auth;
  /** The base URL of the CDN at which the session starts, if the node that served the page was full. */
  cdn?: string;
  /** Where the session records the user's part in the room. The default lasts as long as the session. */
  participation?: Participation;
  /** Whether speech from an outage is uploaded only after resolveUnsent. */
  askBeforeUpload?: boolean;
  /** Whether the system may show media controls. The default is true. */
  mediaSession?: boolean;
  news: (news: News) => void;
  /** Called for each entry of the room's event log. */
  changed: (change: Change) => void;
  /** Called when a background operation fails. */
  failed: (error: unknown) => void;
}

/** SessionContext is the part of a Session that its components share. */
export interface SessionContext {
  readonly shown: Store<SessionState>;
  readonly api: RoomApi;
  readonly me: string | undefined;
  readonly role: Role;
  readonly pushToTalk: boolean;
  readonly waits: boolean;
}

/** isMuted reports whether the user is muted on this device or in the room. */
export function isMuted({ shown, me }: Pick<SessionContext, "shown" | "me">): boolean {
  return shown.value.selfMuted || shown.value.view?.participants[me ?? ""]?.muted !== false;
}

/** voiceOf returns what happens to the user's speech. */
export function voiceOf(session: Pick<SessionContext, "shown" | "me" | "pushToTalk">): Voice {
  return deriveVoice(session.shown.value, isMuted(session), session.pushToTalk);
}

/** playbackOf returns the state that the system sees. A room that the user waits for counts as playing. */
export function playbackOf({ joined, paused, blocked, behind }: SessionState): KeepAliveState {
  if (joined && !blocked && !behind?.controls?.paused) return "playing";
  return joined || paused ? "paused" : "off";
}

export function initialState(settings: Settings): SessionState {
  return {
    view: null,
    gone: null,
    kept: null,
    goneReason: "",
    feed: off,
    sound: off,
    voice: off,
    joined: false,
    blocked: false,
    paused: false,
    delayed: false,
    cached: false,
    lockedOut: false,
    behind: null,
    missed: 0,
    lost: 0,
    bookmark: 0,
    hearing: null,
    silent: false,
    restarts: false,
    speaking: [],
    microphone: "off",
    track: null,
    playing: false,
    voiceRefused: false,
    stalled: false,
    keeping: false,
    unsent: 0,
    noSignal: false,
    quiet: false,
    wasAway: false,
    selfMuted: true,
    unconfirmed: false,
    unmutesAtTurn: false,
    muting: false,
    held: false,
    node: null,
    region: null,
    mutedHint: false,
    elsewhere: false,
    interrupted: false,
    language: "",
    settings,
  };
}
