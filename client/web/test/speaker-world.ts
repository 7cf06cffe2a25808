// A real Session with a fake browser and a fake node, in virtual time. Each 20 ms of speech is identified by its wall-clock time.
import { mock } from "node:test";
import { Api } from "../src/client/core/api.ts";
import { Route } from "../src/client/core/route.ts";
import { voiceOf } from "../src/client/room/session-state.ts";
import { Session } from "../src/client/room/session.ts";
import { usual } from "../src/client/room/settings.ts";
import { voiceWords } from "../src/ui/room/voice-words.ts";
import { inert } from "./inert.ts";
import { PlayedAudio } from "../src/client/room/played-audio.ts";

const stepMs = 200;
const frameMs = 20;

class Track extends EventTarget {
  enabled = true;
  muted = false;
  readyState = "live";
  reader: ReadableStreamDefaultController | undefined;
  getSettings = () => ({});
  clone = () => new Track();
  stop = () => (this.readyState = "ended");
}

/** Encoder stamps its output as Chromium does: consecutively, whatever gaps the input has. */
class Encoder {
  state = "configured";
  #timestamp: number | undefined;
  readonly #output: (chunk: object) => void;

  constructor({ output }: { output: (chunk: object) => void }) {
    this.#output = output;
  }

  encode({ timestamp, spoken }: { timestamp: number; spoken: number }): void {
    const data = Buffer.from(String(spoken));
    this.#timestamp ??= timestamp;
    this.#output({ timestamp: this.#timestamp, byteLength: data.length, copyTo: (to: Uint8Array) => to.set(data) });
    this.#timestamp += frameMs * 1000;
  }

  close = () => (this.state = "closed");
}

interface Connection {
  sender: { track: Track | null };
  open: boolean;
  reported: number;
  fail: () => void;
}

export class World {
  readonly session: Session;
  readonly errors: unknown[] = [];
  /** What the page said while each frame was spoken. */
  readonly said = new Map<number, { status: string; warning: string }>();
  readonly uploads: Array<{ at: number; spoken: number }> = [];
  readonly room = { muted: true, consents: true, bot: false, stage: "on" as "on" | "queued" | "off", turns: false, place: 1, live: true };
  /** The query of each WHIP offer. */
  readonly offers: string[] = [];
  /** The requests that are refused with 403. */
  refuses: RegExp | undefined;
  played: PlayedAudio | undefined;
  file = { audible: false };
  online = true;
  switchedOff = false; // the headset's mute switch
  stalled = false; // the audio thread
  #stalledMs = 0;
  suspended = false; // the audio context, for example while its output device starts
  unmuteDelay = 0; // until an unmute reaches the room
  latency = 0; // of the requests that read the clock
  capturing = true;
  otherSpeaks = false;
  /** When the node last forwarded the microphone. */
  heard = 0;
  /** check is called after each step. */
  check = (): void => undefined;

  readonly #tracks: Track[] = [];
  readonly #missing: Array<{ from: number; until: number }> = [];
  #mixed: Track | undefined; // the graph's newest output, which carries what the microphone's track does
  #connections: Connection[] = [];
  #feed: ReadableStreamDefaultController<Uint8Array> | undefined;
  #seq = 0;
  #now = 1e12;
  #uptime = 1_000;
  #reachable = this.#now;

  constructor({ ask = true, encodes = true } = {}) {
    this.#install(encodes);
    const route = new Route("https://node", true);
    this.session = new Session({
      room: "r1",
      route,
      api: new Api({ base: () => route.base, token: () => "t", fetch: (url, init) => this.#answer(url, init) }),
      settings: { ...usual, catchUp: false, filters: { echo: false, noise: false, gain: false } },
      auth: { identity: () => ({ user: "bob", name: "Bob", token: "t" }), identify: async () => undefined, renew: async () => true, renewed: () => undefined },
      askBeforeUpload: ask,
      news: () => undefined,
      changed: () => undefined,
      failed: (error) => this.errors.push(error),
    });
    this.session.open();
    this.session.join();
  }

  get words(): { status: string; warning: string } {
    return voiceWords(voiceOf(this.session), false);
  }

  /** open reports whether any captured track passes audio. */
  get open(): boolean {
    return this.#tracks.some(({ enabled, readyState }) => enabled && readyState === "live");
  }

  /** resources counts the captures so far, the open connections, and those of them that have a track to send. */
  get resources(): { captures: number; connections: number; senders: number } {
    const open = this.#connections.filter((each) => each.open);
    return { captures: this.#tracks.length, connections: open.length, senders: open.filter(({ sender }) => sender.track).length };
  }

  /** play starts a file. Its own audio is not simulated. */
  play(): void {
    const file: World["file"] = (this.file = { audible: false });
    const setPaused = (paused: boolean) => (file.audible = !paused);
    const played = new PlayedAudio(this.session, inert({ setPaused, close: () => setPaused(true) }));
    played.run(this.played).catch((error: unknown) => this.errors.push(error));
    this.played = played;
  }

  /** device fires an event of the current microphone. */
  device(type: "ended" | "mute" | "unmute"): void {
    const track = this.#tracks.at(-1)!;
    if (track.readyState !== "live") return;
    if (type === "ended") track.stop();
    else if (track.muted === (type === "mute")) return;
    track.muted = type === "mute";
    track.dispatchEvent(new Event(type));
  }

  /** change changes the room at the node. */
  change(change: Partial<World["room"]>): void {
    const { muted, consents, bot, stage, turns, place, live } = Object.assign(this.room, change);
    const participants = stage === "on" ? { bob: { name: "Bob", role: "cohost", muted, live, ssrc: 1, bot } } : {};
    const requests = stage === "queued" ? { bob: { name: "Bob", order: place }, ...(place > 1 && { ada: { name: "Ada", order: 1 } }) } : {};
    const rotation = turns ? { user: stage === "on" ? "bob" : "ada" } : undefined;
    const view = {
      id: "r1",
      seq: ++this.#seq,
      state: "live",
      participants,
      requests,
      place,
      rotation,
      recording: { on: true, agreed: consents ? ["bob"] : [] },
    };
    if (this.online) this.#feed?.enqueue(Buffer.from(`event: snapshot\ndata: ${JSON.stringify(view)}\n\n`));
  }

  setOnline(online: boolean): void {
    this.online = online;
    this.change({});
  }

  /** sleep moves the clocks without running any timer. On some systems, performance.now stops. */
  sleep(ms: number, stopsUptime: boolean): void {
    if (!this.room.muted) this.#missing.push({ from: this.#now + frameMs, until: this.#now + ms });
    this.#now += ms;
    if (!stopsUptime) this.#uptime += ms;
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += stepMs) {
      await new Promise(setImmediate);
      this.#now += stepMs;
      this.#uptime += stepMs;
      if (this.stalled || this.suspended) this.#stalledMs += stepMs;
      if (this.#now - this.#reachable > 8_000) for (const each of this.#connections) each.fail();
      if (this.online) this.#reachable = this.#now;
      mock.timers.tick(stepMs);
      await new Promise(setImmediate);
      this.#speak();
      this.check();
    }
  }

  #speak(): void {
    const track = this.#tracks.at(-1);
    this.#connections = this.#connections.filter(({ open }) => open);
    const carriers = this.#connections.filter(({ sender }) => this.online && !this.room.muted && sender.track?.readyState === "live");
    for (const each of carriers) each.reported = this.#now;
    if (carriers.some(({ sender }) => sender.track?.enabled)) this.heard = this.#now;
    if (carriers.length === 0 && !this.room.muted) {
      const [from, until, last] = [this.#now - stepMs + frameMs / 2, this.#now + frameMs / 2, this.#missing.at(-1)];
      if (last?.until === from) last.until = until;
      else this.#missing.push({ from, until });
    }
    if (track?.readyState !== "live" || !this.capturing) return;
    const [words, level] = [this.words, track.enabled && !this.switchedOff ? 0.1 : 0];
    for (let ago = stepMs - frameMs; ago >= 0; ago -= frameMs) {
      const [spoken, timestamp] = [this.#now - ago, (this.#uptime - ago - frameMs) * 1000];
      this.said.set(spoken, words);
      const copyTo = (to: Float32Array) => to.fill(level);
      (track.reader ?? this.#mixed?.reader)?.enqueue({
        spoken,
        timestamp,
        duration: frameMs * 1000,
        sampleRate: 50,
        numberOfFrames: 1,
        copyTo,
        close: () => undefined,
      });
    }
  }

  async #answer(url: string, init?: RequestInit): Promise<Response> {
    if (!this.online) await new Promise((_, reject) => setTimeout(() => reject(new DOMException("", "TimeoutError")), 3_000));
    if (url.includes("/whip?")) this.offers.push(new URL(url).search);
    if (this.refuses?.test(url)) return Response.json({}, { status: 403 });
    if (url.includes("/events")) {
      const body = new ReadableStream({ start: (feed) => void (this.#feed = feed) });
      this.change({});
      return new Response(body);
    }
    if (url.endsWith("/mute")) {
      if (init?.method !== "POST" && this.unmuteDelay > 0) await new Promise((resolve) => setTimeout(resolve, this.unmuteDelay));
      this.change({ muted: init?.method === "POST" });
      await new Promise((resolve) => setTimeout(resolve, 3 * stepMs)); // the feed is faster than the response
    }
    if (!url.endsWith("/backfill")) return Response.json({}, { headers: { Location: "/v1/rooms/r1/whip/s" } });
    const { packets } = JSON.parse(init?.body as string) as { packets: Array<{ at: number; data: string }> };
    this.uploads.push(...packets.map(({ at, data }) => ({ at, spoken: Number(atob(data)) })));
    return Response.json({ now: this.#now + this.latency, missing: this.#missing });
  }

  #peer(): object {
    const events = new EventTarget();
    const sender = {
      track: null as Track | null,
      replaceTrack: async (track: Track) => void (sender.track = track),
      getStats: async () => new Map([["r", { type: "remote-inbound-rtp", timestamp: connection.reported }]]),
    };
    const fail = () => {
      [connection.open, peer.connectionState] = [false, "failed"];
      events.dispatchEvent(new Event("connectionstatechange"));
    };
    const connection: Connection = { sender, open: true, reported: 0, fail };
    const sources = () => (this.otherSpeaks ? [{ source: 2, timestamp: this.#now }] : []);
    const receiver = inert({ getContributingSources: sources, getSynchronizationSources: () => [] });
    const peer = {
      connectionState: "connected",
      createOffer: async () => ({ sdp: "" }),
      setRemoteDescription: async () => this.#connections.push(connection),
      getStats: async () => new Map([["t", { type: "transport", packetsReceived: this.#reachable, bytesReceived: this.#reachable }]]),
      getReceivers: () => [receiver],
      addTransceiver: (track: unknown) => inert({ receiver, sender: Object.assign(sender, { track: track instanceof Track ? track : null }) }),
      addEventListener: events.addEventListener.bind(events),
      removeEventListener: events.removeEventListener.bind(events),
      close: () => (connection.open = false),
    };
    return inert(peer);
  }

  #install(encodes: boolean): void {
    mock.timers.reset();
    mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
    Date.now = () => this.#now;
    performance.now = () => this.#uptime;
    const getUserMedia = async () => {
      const track = new Track();
      this.#tracks.push(track);
      return { getAudioTracks: () => [track], getTracks: () => [track] };
    };
    const classOf = (create: (options: never) => object) => new Proxy(Object, { construct: (_, [options]) => create(options as never) });
    const getFloatTimeDomainData = (to: Float32Array) => to.fill(this.switchedOff ? 0 : 0.0002, -1024);
    const createMediaStreamDestination = (tracks = [(this.#mixed = new Track())]) => ({ stream: { getAudioTracks: () => tracks } });
    const context = { sampleRate: 4000, createAnalyser: () => ({ getFloatTimeDomainData }), createMediaStreamDestination };
    const state = () => (this.suspended ? "suspended" : "running");
    const currentTime = () => (this.#uptime - this.#stalledMs) / 1000;
    Object.defineProperty(globalThis, "navigator", { configurable: true, value: { mediaDevices: { getUserMedia }, userAgent: "" } });
    Object.assign(globalThis, ...["window", "document", "Audio", "MediaStream", "GainNode", "DynamicsCompressorNode"].map((name) => ({ [name]: inert() })), {
      RTCPeerConnection: classOf(() => this.#peer()),
      AudioContext: classOf(() => inert(Object.defineProperties({ ...context }, { state: { get: state }, currentTime: { get: currentTime } }))),
      AudioEncoder: Encoder,
      MediaStreamTrackProcessor: classOf(({ track }: { track: Track }) => ({
        readable: new ReadableStream({ start: (reader) => void (track.reader = reader), cancel: () => (track.reader = undefined) }),
      })),
    });
    if (!encodes) Reflect.deleteProperty(globalThis, "MediaStreamTrackProcessor");
  }
}
