// A real Session in a full mesh with a CDN, with a fake browser, in virtual time. Ada speaks throughout.
import { mock } from "node:test";
import { Api } from "../src/client/core/api.ts";
import { positionOf } from "../src/client/core/line.ts";
import { Route } from "../src/client/core/route.ts";
import { segmentMs } from "../src/client/core/segments.ts";
import { Session } from "../src/client/room/session.ts";
import { usual } from "../src/client/room/settings.ts";
import { storedParticipation } from "../src/client/room/stored-participation.ts";
import { inert } from "./inert.ts";

const stepMs = 100;
const cdn = "https://cdn";
const adasSSRC = 7;
let rooms = 0;

/** FakeAudio plays a URL without ever running out of audio. */
class FakeAudio extends EventTarget {
  src = "";
  srcObject = null;
  muted = false;
  paused = false;
  currentTime = 0;
  volume = 1;
  playbackRate = 1;
  hasAttribute = () => this.src !== "";
  getAttribute = () => this.src;
  removeAttribute = () => (this.src = "");
  setAttribute = () => undefined;
  remove = () => undefined;
  load = () => undefined;
  canPlayType = () => "maybe";
  play = async () => void (this.paused = false);
  pause = () => (this.paused = true);
}

class FakeMediaSource extends EventTarget {
  static isTypeSupported = () => true;

  constructor() {
    super();
    queueMicrotask(() => this.dispatchEvent(new Event("sourceopen")));
  }

  addSourceBuffer(): object {
    const buffer = new EventTarget();
    return Object.assign(buffer, { appendBuffer: () => queueMicrotask(() => buffer.dispatchEvent(new Event("updateend"))) });
  }
}

export class CrowdedWorld {
  session: Session;
  readonly errors: unknown[] = [];
  /** The requests that have reached the node, as a method and a path below the room's. */
  readonly requests: string[] = [];
  /** The numbers of the segments that the page has received. */
  readonly segments: number[] = [];
  readonly elements: FakeAudio[] = [];
  /** The state of the CDN. One that hangs accepts requests and never responds. */
  cdn: "up" | "down" | "hangs" = "up";
  online = true;
  /** How long the node's responses take. */
  nodeDelayMs = 0;
  /** Whether the CDN tells browsers to keep its responses. */
  raisesTTL = false;
  removedAda = false;
  /** What the node knows about the user. */
  readonly own = { asked: false, voted: false, choice: undefined as number | undefined };

  readonly #id = `r${++rooms}`;
  readonly #browserCache = new Map<string, Response>();
  readonly #feeds = new Set<ReadableStreamDefaultController<Uint8Array>>();
  #view: Record<string, unknown> = {
    id: this.#id,
    seq: 1,
    state: "live",
    participants: { ada: { name: "Ada", role: "host", live: true, muted: false, ssrc: adasSSRC } },
    interpretation: { languages: ["es"] },
    questions: { policy: "automatic" },
    poll: { id: 1, votes: 1 },
  };
  #now = 100_000;

  /** arrives says whether the page starts at the CDN, or is refused by a node first. */
  constructor({ iPhone = false, arrives = true } = {}) {
    this.#install(iPhone);
    this.session = this.#open(arrives);
  }

  /** audible reports whether an element plays with sound. */
  get audible(): boolean {
    return this.elements.some(({ src, muted, paused, volume }) => src === "blob:segments" && !muted && !paused && volume > 0);
  }

  get position(): number {
    return positionOf(this.session.shown.value.sound);
  }

  reload(): void {
    this.session.close();
    this.session = this.#open(true);
  }

  /** change changes the room. Only a real feed has the invitations. */
  change(change: object): void {
    this.#view = { ...this.#view, ...change, seq: (this.#view["seq"] as number) + 1 };
    for (const feed of this.#feeds) feed.enqueue(Buffer.from(`event: snapshot\ndata: ${JSON.stringify(this.#view)}\n\n`));
  }

  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += stepMs) {
      this.#now += stepMs;
      for (const element of this.elements) if (element.src && !element.paused) this.#advance(element);
      mock.timers.tick(stepMs);
      for (let i = 0; i < 3; i++) await new Promise(setImmediate);
    }
  }

  /** until passes time until done returns true, and fails after withinMs. */
  async until(what: string, withinMs: number, done: () => boolean): Promise<void> {
    for (let passed = 0; !done(); passed += stepMs) {
      if (passed >= withinMs) throw new Error(`not within ${withinMs} ms: ${what}`);
      await this.pass(stepMs);
    }
  }

  /** settle passes time until a promise has settled. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const done = () => (settled = true);
    promise.then(done, done);
    await this.until("the promise settles", 10_000, () => settled);
    return promise;
  }

  #advance(element: FakeAudio): void {
    if (this.online && this.cdn === "up") element.currentTime += (element.playbackRate * stepMs) / 1000;
  }

  #open(arrives: boolean): Session {
    const route = new Route("https://node", true);
    const identity = { user: "bob", name: "Bob", token: "t" };
    const session = new Session({
      room: this.#id,
      route,
      cdn: arrives ? cdn : "",
      api: new Api({ base: () => route.base, token: () => "t" }),
      participation: storedParticipation(this.#id, () => identity.user),
      settings: { ...usual, catchUp: false },
      auth: { identity: () => identity, identify: async () => undefined, renew: async () => true, renewed: () => undefined },
      news: () => undefined,
      changed: () => undefined,
      failed: (error) => this.errors.push(error),
    });
    session.open();
    session.unlock();
    session.join();
    return session;
  }

  async #fetch(url: string, init: RequestInit = {}): Promise<Response> {
    if (!this.online) throw new TypeError("offline");
    if (!url.startsWith(cdn)) {
      const response = this.#node(new URL(url), init);
      if (this.nodeDelayMs > 0) await new Promise((resolve) => setTimeout(resolve, this.nodeDelayMs));
      return response;
    }
    const stored = init.cache === "no-store" ? undefined : this.#browserCache.get(url);
    const response = stored ?? (await this.#cached(url.slice(url.lastIndexOf("/") + 1), init.signal!));
    if (this.raisesTTL && response.ok) this.#browserCache.set(url, response);
    if (response.ok && /\d\.mp4$/.test(url)) this.segments.push(Number(/(\d+)\.mp4$/.exec(url)![1]));
    return response.clone();
  }

  async #cached(name: string, signal: AbortSignal): Promise<Response> {
    const number = Number.parseInt(name);
    const due = (number + 1) * segmentMs - this.#now;
    if (due > 0) await new Promise((resolve) => setTimeout(resolve, due));
    if (this.cdn === "hangs") await new Promise((resolve) => signal.addEventListener("abort", resolve));
    if (this.cdn !== "up" || !this.online) throw new TypeError("no response");
    if (this.#view["locked"]) return name === "live.json" ? Response.json({ locked: true, position: 0 }) : new Response(null, { status: 404 });
    const state = {
      writer: "w",
      weight: 1,
      views: [{ at: 0, room: { ...this.#view, invitations: {} } }],
      presence: { listeners: 2, hls: 1, questions: 1 },
      questions: { questions: [{ id: "q1" }] },
      ...(this.removedAda ? { withdrawn: [adasSSRC] } : { speech: { [adasSSRC]: Array.from({ length: 20 }, () => 20) } }),
    };
    if (name === "live.json") return Response.json({ state, position: this.#now });
    if (this.#view["state"] === "ended") return new Response(null, { status: 404 });
    const box = Buffer.from(`sizeuuid0123456789abcdef${JSON.stringify(state)}`);
    box.writeUInt32BE(box.length);
    return new Response(box);
  }

  #node({ pathname, searchParams }: URL, { method = "GET", body, signal }: RequestInit): Response {
    const request = `${method} ${pathname.replace(`/v1/rooms/${this.#id}`, "")}`;
    if (request !== "POST /hls-reports") this.requests.push(request);
    const { own } = this;
    switch (request) {
      case "GET /events":
        return new Response(new ReadableStream({ start: (feed) => this.#follow(feed, signal!) }));
      case "POST /whep":
        if (this.#view["locked"]) return Response.json({ type: "urn:rotunda:problem:forbidden", detail: "the room is locked" }, { status: 403 });
        return Response.json(
          {},
          { status: 503, headers: searchParams.has("overflow") ? { "Rotunda-CDN": cdn, "Retry-After": "1" } : { "Rotunda-Position": "3", "Retry-After": "9" } },
        );
      case "POST /questions":
        own.asked = true;
        break;
      case "PUT /questions/q1/vote":
      case "DELETE /questions/q1/vote":
        own.voted = method === "PUT";
        break;
      case "GET /questions":
        return Response.json({ questions: [{ id: "q1", voted: own.voted }], own: own.asked ? [{ id: "q2" }] : [] });
      case "PUT /polls/1/vote":
        own.choice ??= (JSON.parse(body as string) as { option: number }).option;
        break;
      case "GET /polls/1":
        return Response.json({ id: 1, choice: own.choice });
    }
    return Response.json({});
  }

  #follow(feed: ReadableStreamDefaultController<Uint8Array>, signal: AbortSignal): void {
    this.#feeds.add(feed);
    signal.addEventListener("abort", () => this.#feeds.delete(feed) && feed.close());
    this.change({});
  }

  #install(iPhone: boolean): void {
    mock.timers.reset();
    mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
    performance.now = () => this.#now;
    AbortSignal.timeout = (ms) => {
      const controller = new AbortController();
      setTimeout(() => controller.abort(new DOMException("", "TimeoutError")), ms);
      return controller.signal;
    };
    URL.createObjectURL = (object) => (object instanceof FakeMediaSource ? "blob:segments" : "blob:other");
    URL.revokeObjectURL = () => undefined;
    const createElement = () => {
      const element = new FakeAudio();
      return iPhone ? Object.defineProperty(element, "volume", { get: () => 1, set() {} }) : element;
    };
    const append = (element: FakeAudio) => this.elements.includes(element) || this.elements.push(element);
    const navigator = Object.defineProperty({ userAgent: "", vendor: iPhone ? "Apple Computer, Inc." : "" }, "onLine", { get: () => this.online });
    Object.defineProperty(globalThis, "navigator", { configurable: true, value: navigator });
    const peer = () => inert({ createOffer: async () => ({ sdp: "" }) });
    Object.assign(globalThis, {
      window: inert(),
      document: inert({ createElement, body: { append }, hidden: false }),
      Audio: inert(),
      CSS: { supports: () => false },
      MediaStream: class {
        getTracks = () => [];
      },
      MediaSource: FakeMediaSource,
      DecompressionStream: new Proxy(Object, { construct: () => new TransformStream() }),
      RTCPeerConnection: new Proxy(Object, { construct: peer }),
      fetch: (url: string, init?: RequestInit) => this.#fetch(url, init),
    });
  }
}
