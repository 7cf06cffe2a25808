import type { Api, Identity } from "../core/api.ts";
import type { RoomApi } from "../core/room-api.ts";
import { TalkingWhileMuted } from "../core/level.ts";
import type { Line, Phase } from "../core/line.ts";
import { off, phaseOf } from "../core/line.ts";
import type { News } from "../core/news.ts";
import { newsOf, reasonOf } from "../core/news.ts";
import type { Presence } from "../core/presence.ts";
import { nobody } from "../core/presence.ts";
import { Problem } from "../core/problem.ts";
import type { MoveReason, Route } from "../core/route.ts";
import { sameSet, Speaking } from "../core/speaking.ts";
import { Store } from "../core/store.ts";
import type { Change, Role, View } from "../core/view.ts";
import { beginsTurn, isNext, named, onStage, place, roleOf } from "../core/view.ts";
import type { Sound } from "../media/microphone.ts";
import { Microphone } from "../media/microphone.ts";
import { calls } from "../media/peer.ts";
import { speakerTracks } from "../media/output.ts";
import { listenerTracks, Player, playsFiles } from "../media/player.ts";
import { CatchUp } from "./catch-up.ts";
import { feed } from "./feed.ts";
import type { Finder } from "./finder.ts";
import { Guard } from "./guard.ts";
import { Keeper } from "./reconnector.ts";
import type { Kept } from "./kept.ts";
import { keptOf } from "./kept.ts";
import { Nodes } from "./nodes.ts";
import type { Settings } from "./settings.ts";

/** How often receivers are asked who is heard. Twice as often as an eye can tell from "in step". */
const lookMs = 50;

/** How long a nearer node may take to load the room. */
const servesMs = 3_000;

/** Why there is no room to show. */
export type Gone = "unknown" | "erased" | "removed" | "banned";

/** Shown is everything that our page shows of one room. */
export interface Shown {
  view: View | null;
  gone: Gone | null;
  kept: Kept | null;
  goneReason: string; // what the host said to it; "": nothing
  feed: Line;
  sound: Line;
  voice: Line; // the microphone's connection
  joined: boolean;
  blocked: boolean; // playback waits for a tap: the browser refuses to play, or the user paused it
  delayed: boolean; // the room plays as an HTTP stream, a few seconds behind
  silent: boolean; // nothing comes, and there is no other node
  restarts: boolean; // the only node has said that it stops
  speaking: readonly number[]; // SSRCs, in step with the sound
  microphone: "off" | "asking" | "ready" | "on"; // ready: taken, and not connected yet
  muting: boolean; // a mute or unmute is on its way
  held: boolean; // push to talk: the button or the key is down
  node: string | null; // which is heard, as far as its name is known
  region: string | null; // of that node
  mutedHint: boolean; // talking into a muted microphone
  elsewhere: boolean; // the same person speaks from another device
  interrupted: boolean; // the system has given the microphone to something else
  settings: Settings;
}

/** Who says who comes into a room. */
export interface Who {
  /** As far as it is known. */
  identity(): Identity | undefined;
  /** Finds out, where the page wants it known. */
  identify(): Promise<unknown>;
  /** The node no longer takes the identity: forget it, and answer whether a new one is there. */
  renew(): Promise<boolean>;
  /** The node has given a fresh token for the same person. */
  renewed(token: string): void;
}

/** What a session needs of the page around it. */
export interface SessionOptions {
  room: string;
  api: Api;
  route: Route;
  settings: Settings;
  who: Who;
  news: (news: News) => void;
  /** Each change of the room's record. */
  changed: (change: Change) => void;
  trouble: (error: unknown) => void;
}

/**
 * Session is one person's time in one room: it follows the room from the first look, and carries sound and voice while they
 * are wanted. What it may do is decided by the node; it only keeps what is open here in step with the room's view.
 */
export class Session {
  readonly shown: Store<Shown>;
  /** level of the own microphone, 0…1, apart from the state because it changes twenty times a second. */
  readonly level = new Store({ level: 0 });
  /** presence is who listens and what they show, apart from the state because it comes a few times a second. */
  readonly presence = new Store<Presence>(nobody);
  /** api has everything else that can be done in the room: inviting, approving, muting, ending it, … */
  readonly api: RoomApi;
  /** catchUp is what a listener missed of it while nothing came. */
  readonly catchUp: CatchUp;

  /** playsFiles says whether this browser plays what nodes keep of a room. */
  readonly playsFiles = playsFiles();

  readonly #options: SessionOptions;
  readonly #feed: Keeper;
  readonly #player: Player;
  #microphone: Microphone | undefined;
  #speaking = new Speaking();
  #mutedHint = new TalkingWhileMuted();
  #looking: ReturnType<typeof setInterval> | undefined;
  readonly #nodes: Nodes;
  #finder: Finder | undefined; // loaded on demand
  #finding = false;
  readonly #guard: Guard;
  readonly #volumes = new Map<string, number>(); // by user; missing: 1
  #told: View | null = null; // the view as it came
  #reader: string | undefined; // whom the feed was opened for
  #base = ""; // the node that sound and voice were last told to use
  #joinedRemoval: string | undefined; // the removal that was on record when this person joined
  #renewed = false;
  #pass = ""; // into the locked room, at another node
  #opensAgain = false; // the microphone was open when it was taken away
  #taking: Promise<void> | undefined; // while the browser asks
  #asks = false; // for a turn, with the microphone in hand
  #anew = false; // the node has started again, and nothing was heard of it yet
  #offered = false; // the microphone was taken for the next turn, or refused

  constructor(options: SessionOptions) {
    this.#options = options;
    this.shown = new Store<Shown>({
      view: null,
      gone: null,
      kept: null,
      goneReason: "",
      feed: off,
      sound: off,
      voice: off,
      joined: false,
      blocked: false,
      delayed: false,
      silent: false,
      restarts: false,
      speaking: [],
      microphone: "off",
      muting: false,
      held: false,
      node: null,
      region: null,
      mutedHint: false,
      elsewhere: false,
      interrupted: false,
      settings: options.settings,
    });
    const { api, room, route } = options;
    this.api = api.of(room);
    this.#nodes = new Nodes(api, room, route);
    this.#feed = new Keeper({
      attempt: feed({
        api,
        room,
        reader: () => this.me,
        show: (view, change) => this.#show(view, change),
        move: (bases) => this.#move(bases),
        leaving: () => this.#leaving(),
        renewed: (token) => options.who.renewed(token),
        stay: (pass) => (this.#pass = pass),
        presence: (presence) => this.#heed(presence),
        unknown: (error) => this.#unknown(error),
      }),
      changed: (line, error) => this.#feedChanged(line, error),
      route,
    });
    this.#player = new Player({
      api,
      room,
      route,
      pass: () => this.#pass,
      changed: (line, error) => void this.#soundChanged(line, error),
      blocked: (blocked) => this.shown.set({ blocked }),
      delayed: (delayed) => this.shown.set({ delayed }),
      recovered: (base) => this.#arrived(base, "failed"),
    });
    this.catchUp = new CatchUp(this.api, this.#player);
    this.#guard = new Guard({
      received: () => this.#player.received(),
      base: () => this.#player.base,
      candidates: () => this.#nodes.candidates(),
      ask: (base, signal) => api.serves(base, room, signal),
      go: (base, signal) => {
        if (base === this.#player.base) this.#microphone?.move(); // the node is there again: others wait for this voice
        return this.#player.escape(base, signal);
      },
      gone: (base) => {
        if (base !== this.#base) this.#finder?.avoid(this.#base);
        this.#arrived(base, "failed");
      },
      alone: (silent) => this.shown.set({ silent }),
      missed: (ms, base) => this.#missed(ms, base),
      now: () => performance.now(),
    });
    void this.#player.playOn(options.settings.speaker);
  }

  get phase(): Phase {
    const { feed, sound, view, silent, restarts } = this.shown.value;
    return phaseOf({ feed, sound, ended: view?.state === "ended", silent: silent || restarts });
  }

  get me(): string | undefined {
    return this.#options.who.identity()?.user;
  }

  get role(): Role {
    const { view } = this.shown.value;
    return view ? roleOf(view, this.me) : "listener";
  }

  /** open starts to follow the room, which needs neither a token nor a tap. */
  open(): void {
    this.#reader = this.me;
    this.#feed.start();
    this.#base = this.#options.route.base;
    void this.#learn();
    void this.#startFinder();
    window.addEventListener("online", this.#retry);
    document.addEventListener("visibilitychange", this.#retry);
    window.addEventListener("pagehide", this.#hide);
    window.addEventListener("pageshow", this.#back);
  }

  /** close ends everything. */
  close(): void {
    window.removeEventListener("online", this.#retry);
    document.removeEventListener("visibilitychange", this.#retry);
    window.removeEventListener("pagehide", this.#hide);
    window.removeEventListener("pageshow", this.#back);
    this.#feed.stop();
    this.#stopFinder();
    this.#quiet();
    this.#player.close();
  }

  /** peer is the WebRTC connection that carries the room's audio, if there is one. */
  get peer(): RTCPeerConnection | undefined {
    return this.#player.peer;
  }

  /** unlock must run inside the tap that leads to join, before anything is waited for. */
  unlock(): void {
    this.#player.unlock();
  }

  /** join starts the sound. The identity is there by now. */
  join(): void {
    const { view } = this.shown.value;
    const me = this.me;
    this.#joinedRemoval = me === undefined ? undefined : view?.removed[me]?.at;
    this.shown.set({ joined: true, gone: null, goneReason: "" });
    this.#feed.start(); // whoever was removed has let go of it
    if (this.#reader !== me) this.#feed.replace(); // until now it was read as nobody, or as somebody else
    this.#reader = me;
    this.#player.play(this.#tracks());
    this.#looking ??= setInterval(() => this.#look(), lookMs);
    if (this.#options.route.others.length === 0) void this.#learn(); // there was no answer before
    this.#guard.start();
    this.#nodes.stayReady();
  }

  /** leave ends sound and voice and goes back to looking on. Somebody on stage keeps the place there. */
  leave(over = false): void {
    this.#quiet();
    this.#player.close(over);
    this.shown.set({ joined: false, blocked: false, delayed: false, restarts: false });
  }

  /** hush closes the microphone of somebody who looks at something else. The sound goes on. */
  hush(): void {
    this.#closeMicrophone();
  }

  /** loudness sets how loud somebody is here, 0…1; nobody else hears a difference. */
  loudness(user: string, volume: number): void {
    this.#volumes.set(user, Math.min(1, Math.max(0, volume)));
  }

  loudnessOf(user: string): number {
    return this.#volumes.get(user) ?? 1;
  }

  /** setVolume sets how loud the whole room is here, 0…1. */
  setVolume(volume: number): void {
    this.#player.setVolume(volume);
  }

  /** stepDown lets go of the stage; the sound goes on. */
  async stepDown(): Promise<void> {
    const me = this.me;
    if (me === undefined) return;
    this.#closeMicrophone();
    await this.api.setRole(me, "listener");
  }

  /**
   * ask raises the hand. Where people take turns the microphone is taken first: the turn may begin at once, and the browser's question is not
   * to run on its clock.
   */
  async ask(note: string): Promise<void> {
    if (!this.shown.value.view?.rotation) return this.api.request(note);
    this.#asks = true;
    try {
      await this.#take();
      await this.api.request(note);
    } finally {
      this.#asks = false;
      const { view } = this.shown.value;
      if (view && place(view, this.me) > 0) this.#keepTurn(view, view); // others are before them
    }
  }

  /**
   * openMicrophone asks for the microphone and connects it, muted, also where the room knows it as open from before. It rejects with a
   * DOMException where there is none or it is refused.
   */
  async openMicrophone(): Promise<void> {
    const me = this.me;
    const { microphone, settings, view } = this.shown.value;
    if (microphone === "on") return;
    if (me !== undefined && !settings.push && view?.participants[me]?.muted === false) await this.api.mute(me);
    await this.#take();
    if (this.shown.value.microphone !== "ready") return; // it was let go of meanwhile, or another tap was faster
    this.#microphone?.connect();
    this.shown.set({ microphone: "on" });
  }

  /** take holds the microphone, muted: the chosen one or, where that is not there, the browser's choice. */
  #take(): Promise<void> {
    return (this.#taking ??= this.#takeOne().finally(() => (this.#taking = undefined)));
  }

  async #takeOne(): Promise<void> {
    if (this.#microphone) return;
    if (!calls()) throw new DOMException("no WebRTC", "NotSupportedError");
    const { api, room, route } = this.#options;
    const { settings } = this.shown.value;
    const open = (sound: Sound) =>
      new Microphone({
        api,
        room,
        route,
        sound,
        changed: (line, error) => this.#voiceChanged(line, error),
        unplugged: () => void this.#unplugged(),
        interrupted: (is) => void this.#interrupted(is),
      });
    let microphone = (this.#microphone = open(settings));
    this.shown.set({ microphone: "asking", elsewhere: false });
    try {
      try {
        await microphone.take();
      } catch (error) {
        if (settings.device === "" || !missing(error) || this.#microphone !== microphone) throw error;
        microphone.close();
        microphone = this.#microphone = open({ ...settings, device: "" });
        await microphone.take();
        this.#options.news({ is: "mic-usual" });
      }
      if (this.#microphone === microphone) this.shown.set({ microphone: "ready" });
    } catch (error) {
      this.#closeMicrophone();
      throw error;
    }
  }

  /** setMuted mutes at once, here, and tells the room; unmuting waits for the room's word. */
  async setMuted(muted: boolean): Promise<void> {
    const me = this.me;
    if (me === undefined) return;
    if (muted) this.#microphone?.setMuted(true);
    else this.#opensAgain = false;
    this.shown.set({ muting: true });
    try {
      await (muted ? this.api.mute(me) : this.api.unmute(me));
    } finally {
      this.shown.set({ muting: false });
      this.#obeyMute();
    }
  }

  /**
   * hold opens the microphone for as long as the button is down. The room is told of the first time only: it then counts the person
   * as open, and what is let through is decided here, without a round trip to the log for each word.
   */
  async hold(held: boolean): Promise<void> {
    this.shown.set({ held });
    const me = this.me;
    const muted = me === undefined || this.shown.value.view?.participants[me]?.muted !== false;
    if (held && muted) await this.setMuted(false);
    this.#obeyMute();
  }

  /** configure changes the settings, also while the microphone is on. */
  async configure(settings: Settings): Promise<void> {
    const before = this.shown.value.settings;
    const push = settings.push !== before.push;
    this.shown.set(push ? { settings, held: false } : { settings });
    if (push && settings.push) this.#obeyMute(); // shut here; the room is told nothing, which could come after the first word
    else if (push) await this.setMuted(true); // whoever stops holding a button does not want to be open from then on
    if (settings.speaker !== before.speaker) await this.#player.playOn(settings.speaker);
    if (settings.device !== before.device || settings.filters !== before.filters || settings.music !== before.music) await this.#microphone?.change(settings);
  }

  readonly #retry = (): void => {
    if (document.visibilityState === "hidden") return;
    this.#feed.kick();
    this.#player.kick();
    this.#microphone?.kick();
  };

  /**
   * A page that goes away says goodbye, so that nobody sees its ghost on stage. One that the browser keeps for the way back has neither
   * sound nor voice, and lets go of the feed: by HTTP/1.1 a browser has six connections to a node, for all its pages.
   */
  readonly #hide = (event: PageTransitionEvent): void => {
    if (event.persisted) this.#feed.stop();
    else this.close();
  };

  readonly #back = (event: PageTransitionEvent): void => {
    if (event.persisted) this.#feed.start();
  };

  #tracks(): number {
    return onStage(this.role) ? speakerTracks : listenerTracks;
  }

  /** heed takes what is not in the log, and shows those who call themselves otherwise since by their new names. */
  #heed(presence: Presence): void {
    const before = JSON.stringify(this.presence.value.names);
    this.presence.set(presence);
    if (this.#told && JSON.stringify(presence.names) !== before) this.shown.set({ view: named(this.#told, presence.names) });
  }

  #show(told: View, change: Change | null): void {
    this.#told = told;
    const view = named(told, this.presence.value.names);
    const before = this.shown.value.view;
    const me = this.me;
    this.shown.set({ view });
    if (change) this.#options.changed(change);
    const removal = me === undefined ? undefined : view.removed[me];
    if (removal && (removal.ban || (this.shown.value.joined && removal.at !== this.#joinedRemoval))) {
      this.leave();
      // An older node tells the reason only with the change itself.
      this.shown.set({ gone: removal.ban ? "banned" : "removed", goneReason: removal.reason ?? reasonOf(change, "removed", me ?? "") });
      this.#feed.stop(); // whoever follows a room is on its list of people
      return;
    }
    if (before) for (const news of newsOf(before, view, change, me)) this.#options.news(news);
    if (view.state === "ended") {
      if (this.shown.value.joined) this.leave(true);
      this.#feed.stop(); // nothing more will happen
      this.#stopFinder();
      return;
    }
    if (onStage(this.role)) this.catchUp.stop();
    this.#keepTurn(before, view);
    this.#obeyMute();
    if (this.shown.value.joined) this.#player.play(this.#tracks());
  }

  /** keepTurn has the microphone ready for whoever is next, opens it as the turn begins, and lets go of it where nobody is to be heard. */
  #keepTurn(before: View | null, view: View): void {
    const { joined } = this.shown.value;
    const next = joined && isNext(view, this.me);
    if (!next) this.#offered = false;
    else if (!this.#offered) {
      this.#offered = true;
      void this.#take().then(
        () => this.#connectReady(),
        () => undefined, // why not is said when the turn begins
      );
    }
    if (joined && before && beginsTurn(before, view, this.me)) void this.#speakUp();
    else if (onStage(this.role)) this.#connectReady();
    else if (!next && !this.#asks) this.#closeMicrophone();
  }

  /** connectReady connects, muted, what was taken for a turn where its owner is on stage already: a host has let them in before it. */
  #connectReady(): void {
    if (!onStage(this.role) || this.shown.value.microphone !== "ready") return;
    this.openMicrophone().catch((error: unknown) => this.#options.trouble(error));
  }

  /** speakUp is what the taps on the microphone do, without them: whoever asked for a turn wants to be heard in it. */
  async #speakUp(): Promise<void> {
    try {
      await this.openMicrophone();
      if (!this.shown.value.settings.push) await this.setMuted(false);
    } catch (error) {
      this.#options.trouble(error);
    }
  }

  /** obeyMute keeps the track in step with the room: whoever is muted there is muted here, and there too while the system has the microphone. */
  #obeyMute(): void {
    const { view, muting, interrupted } = this.shown.value;
    const me = this.me;
    const mine = me === undefined ? undefined : view?.participants[me];
    if (!mine || mine.muted || this.#waitsForPush()) this.#microphone?.setMuted(true);
    else if (muting) return;
    else if (!interrupted) this.#microphone?.setMuted(false);
    else if (!this.#opensAgain) void this.#interrupted(true); // the room's word came later than the system's
  }

  #waitsForPush(): boolean {
    const { settings, held } = this.shown.value;
    return settings.push && !held;
  }

  /** unknown has whoever listens go on as a new guest, and everybody else say their name again. */
  async #unknown(error: Problem): Promise<void> {
    const { joined } = this.shown.value;
    if (joined && (await this.#renew())) return;
    if (joined) this.leave();
    this.#options.trouble(error);
  }

  /** renew finds out anew who this is, and reports whether the node is to be asked again. */
  async #renew(): Promise<boolean> {
    try {
      return await this.#options.who.renew();
    } catch (error) {
      this.#options.trouble(error);
      return false;
    }
  }

  #feedChanged(line: Line, error: unknown): void {
    this.shown.set({ feed: line, kept: keptOf(this.shown.value.kept, line, error) });
    if (line.at === "waiting") this.#follow();
    if (line.at !== "refused") return;
    if (error instanceof Problem && error.status === 404) this.shown.set({ gone: error.slug === "erased" ? "erased" : "unknown" });
    else if (error instanceof Problem && ["banned", "banned-everywhere"].includes(error.slug)) this.shown.set({ gone: "banned", goneReason: error.reason });
    else this.#options.trouble(error);
  }

  /** move goes to one of the nodes that the current one has named. Open connections stay until their replacements are up. */
  #move(bases: readonly string[]): void {
    if (!this.#options.route.move(bases)) return;
    this.#feed.replace();
    this.#follow();
  }

  /** leaving goes elsewhere, or waits for the only node to come back: it says goodbye long before the browser notices. */
  #leaving(): void {
    if (!this.shown.value.joined) return;
    this.shown.set({ restarts: this.#options.route.others.length === 0 });
    this.#guard.leaving();
  }

  /** follow moves sound and voice to the route's node once the feed has left a dead one, or was sent away. */
  #follow(): void {
    if (this.#base === this.#options.route.base) return;
    if (this.#guard.fleeing) return; // who looks for a node that lives finds the one that does first
    this.#finder?.avoid(this.#base);
    this.#base = this.#options.route.base;
    void this.#learn();
    this.#player.move();
    this.#microphone?.move();
  }

  /** startFinder begins the search for the nearest node. Its code is not part of the first load, because audio does not wait for it. */
  async #startFinder(): Promise<void> {
    const { api, room, route } = this.#options;
    this.#finding = !route.pinned;
    const loaded = this.#finding && (await import("./finder.ts").catch(() => undefined));
    if (!loaded || !this.#finding) return;
    this.#finder ??= new loaded.Finder({
      api,
      room,
      route,
      listening: () => this.shown.value.joined,
      busy: () => this.#guard.fleeing || !["off", "up"].includes(this.#player.line.at),
      go: (base) => this.#approach(base),
      listed: (edges) => this.#nodes.note(edges),
    });
    this.#finder.start();
  }

  #stopFinder(): void {
    this.#finding = false;
    this.#finder?.stop();
  }

  /** approach moves to a nearer node if it can serve the room. Until it does, nothing changes. */
  async #approach(base: string): Promise<boolean> {
    const { api, room, route } = this.#options;
    const from = route.base;
    try {
      const signal = AbortSignal.timeout(servesMs);
      if (onStage(this.role) && this.shown.value.view?.state === "live") await api.delivers(base, room, signal);
      else if (!this.shown.value.joined) await api.serves(base, room, signal);
      if (route.base !== from || (this.shown.value.joined && !(await this.#player.approach(base)))) return false;
    } catch {
      return false;
    }
    this.#arrived(base, "nearer");
    return true;
  }

  /** started notes that the node which said that it stops is there again. */
  #started(): void {
    if (!this.shown.value.restarts) return;
    this.shown.set({ restarts: false });
    this.#anew = true;
  }

  /** missed offers what was said meanwhile, which a node that has started anew does not know. */
  #missed(ms: number, base: string): void {
    if (!this.#anew && !onStage(this.role) && this.playsFiles) this.catchUp.missed(ms, base);
    this.#anew = false;
  }

  /** arrived brings the route, the feed and the microphone to the node that the audio comes from now. */
  #arrived(base: string, reason: MoveReason): void {
    this.#started();
    const elsewhere = base !== this.#base; // otherwise the microphone is on its way there already
    const { route } = this.#options;
    if (!route.move([base, ...route.others.filter((other) => other !== base && other !== this.#base)], reason)) route.succeeded(base);
    this.#base = base;
    if (elsewhere) void this.#learn();
    this.#feed.replace();
    if (elsewhere) this.#microphone?.move();
  }

  async #soundChanged(line: Line, error: unknown): Promise<void> {
    this.shown.set({ sound: line });
    if (line.at === "up") {
      this.#started();
      this.#speaking.reset();
      this.#renewed = false;
      this.#place(); // it may have come back elsewhere
      return;
    }
    if (line.at !== "refused") return;
    if (error instanceof Problem && error.status === 401 && !this.#renewed) {
      this.#renewed = true;
      if (await this.#renew()) {
        this.#player.play(this.#tracks());
        return;
      }
    }
    this.leave();
    this.#options.trouble(error);
  }

  #voiceChanged(line: Line, error: unknown): void {
    this.shown.set({ voice: line });
    if (line.at !== "refused") return;
    this.#closeMicrophone();
    if (error instanceof Problem && error.slug === "replaced") this.shown.set({ elsewhere: true });
    else this.#options.trouble(error);
  }

  /** unplugged goes on with the browser's own microphone, muted: nobody is to be heard through one that they do not think of. */
  async #unplugged(): Promise<void> {
    const microphone = this.#microphone;
    if (!microphone) return;
    this.#options.news({ is: "mic-gone" });
    try {
      await this.setMuted(true);
      await microphone.change({ ...this.shown.value.settings, device: "" });
    } catch {
      if (this.#microphone === microphone) this.#closeMicrophone(); // there is no other
    }
  }

  /** interrupted mutes while the system has the microphone, so that everybody sees it, and opens it again afterwards. */
  async #interrupted(is: boolean): Promise<void> {
    const me = this.me;
    const open = me !== undefined && this.shown.value.view?.participants[me]?.muted === false;
    this.shown.set({ interrupted: is });
    this.#player.interrupted(is);
    try {
      if (is && open) {
        this.#opensAgain = true;
        this.#options.news({ is: "mic-taken" });
        await this.setMuted(true);
      } else if (!is && this.#opensAgain) {
        this.#opensAgain = false;
        await this.setMuted(false);
      }
    } catch (error) {
      this.#options.trouble(error);
    }
  }

  #look(): void {
    const now = performance.now();
    const { view, microphone, speaking, mutedHint } = this.shown.value;
    this.#speaking.observe(now, this.#player.sources());
    const active = new Set(this.#speaking.active(now));
    if (this.#volumes.size > 0) this.#player.mix(active, (ssrc) => this.#volumeOf(ssrc));
    const me = this.me;
    const mine = me === undefined ? undefined : view?.participants[me];
    if (microphone === "on" && this.#microphone) {
      const level = this.#microphone.level();
      this.level.set({ level: Math.round(level * 50) / 50 });
      const muted = mine?.muted !== false || this.#waitsForPush();
      // Nobody gets their own voice back, so the own ring follows the own meter.
      if (mine && !muted && level > 0.3) active.add(mine.ssrc);
      const hint = this.#mutedHint.observe(now, level, muted);
      if (hint !== mutedHint) this.shown.set({ mutedHint: hint });
    } else if (mutedHint) this.shown.set({ mutedHint: false });
    const next = [...active].sort((a, b) => a - b);
    if (!sameSet(next, speaking)) this.shown.set({ speaking: next });
  }

  #volumeOf(ssrc: number): number {
    for (const [user, person] of Object.entries(this.shown.value.view?.participants ?? {})) {
      if (person.ssrc === ssrc) return this.loudnessOf(user);
    }
    return 1;
  }

  /** learn fetches the current node's neighbours while it works. They are where the client fails over to. */
  async #learn(): Promise<void> {
    this.#place();
    await this.#nodes.list();
    this.#place();
  }

  /** place shows which node is in use. */
  #place(): void {
    const at = this.#nodes.at(this.#options.route.base);
    this.shown.set({ node: at?.node ?? null, region: at?.region ?? null });
  }

  #quiet(): void {
    this.#closeMicrophone();
    this.catchUp.stop();
    this.#guard.stop();
    this.#nodes.stop();
    clearInterval(this.#looking);
    this.#looking = undefined;
    this.#speaking.reset();
    this.shown.set({ speaking: [] });
  }

  #closeMicrophone(): void {
    if (!this.#microphone) return;
    this.#microphone.close();
    this.#microphone = undefined;
    this.level.set({ level: 0 });
    this.shown.set({ microphone: "off", voice: off, held: false, mutedHint: false, interrupted: false });
    this.#opensAgain = false;
  }
}

/** missing reports whether a device is not there (any more). */
function missing(error: unknown): boolean {
  return error instanceof DOMException && (error.name === "NotFoundError" || error.name === "OverconstrainedError");
}
