import type { Api } from "../core/api.ts";
import { Delivery, deliveryCheckMs } from "../core/delivery.ts";
import type { Line } from "../core/line.ts";
import { Problem } from "../core/problem.ts";
import type { Route } from "../core/route.ts";
import { Reconnector } from "../room/reconnector.ts";
import type { Filters } from "./capture.ts";
import { capture, Ear } from "./capture.ts";
import type { Leveller } from "./leveller.ts";
import { ended, negotiate, openPeer } from "./peer.ts";

/**
 * How long a voice goes to both nodes when it changes over: the old one ends its session when the new one is heard, which takes a
 * second or so, and the new one ends its own where the room does not take it.
 */
const besideMs = 4_000;

/** What a microphone needs, and what it reports. */
export interface MicrophoneOptions {
  api: Api;
  room: string;
  route: Route;
  sound: Sound;
  changed: (line: Line, error: unknown) => void;
  /** Called repeatedly with whether the microphone is unmuted while no node forwards its audio. */
  stalled: (is: boolean) => void;
  /** Called with each newly captured track. */
  captured: (track: MediaStreamTrack) => void;
  /** The device has gone, and with it the track. */
  unplugged: () => void;
  /** The system has taken the microphone for something else, a call for example, or has given it back. */
  interrupted: (is: boolean) => void;
}

/** Sound is what is taken, and how. */
export interface Sound {
  filters: Filters;
  device: string; // "" is the browser's choice
  music: boolean;
}

/**
 * Microphone is one person's voice on its way to the room. It is muted until told otherwise; muted, the track is disabled
 * here, so that not even silence with breath in it leaves the machine, whatever the room's log says.
 */
export class Microphone {
  readonly #reconnector: Reconnector;
  readonly #options: MicrophoneOptions;
  #track: MediaStreamTrack | undefined;
  #stream: MediaStream | undefined;
  readonly #senders = new Set<RTCRtpSender>(); // two while one connection replaces another
  readonly #delivery = new Delivery();
  #checking: ReturnType<typeof setInterval> | undefined;
  #muted = true;
  #closed = false;
  #ear: Ear | undefined;
  #leveller: Leveller | undefined;
  #music: boolean;
  #name = ""; // of the latest session; nodes refuse a reconnect from it once the user speaks from another device
  #capturing: Promise<unknown> = Promise.resolve(); // settles when the latest capture has finished

  constructor(options: MicrophoneOptions) {
    this.#options = options;
    this.#music = options.sound.music;
    this.#reconnector = new Reconnector({
      attempt: (opened, signal, base) => this.#attempt(opened, signal, base),
      changed: options.changed,
      route: options.route,
      beside: besideMs,
      carries: () => this.#carries(),
    });
  }

  /** sent is the levelled track if the leveller is active, or else the captured one. */
  get sent(): MediaStreamTrack | undefined {
    return this.#leveller?.active ? this.#leveller.output : this.#track;
  }

  /** take asks the person for the microphone and holds it, muted. It rejects with a DOMException when there is none or it is refused. */
  async take(): Promise<void> {
    await this.#capture(this.#options.sound);
  }

  /** connect begins to send what take has taken. */
  connect(): void {
    if (this.#closed) return;
    this.#reconnector.start();
    this.#checking ??= setInterval(() => void this.#checkDelivery(), deliveryCheckMs);
  }

  /** change takes another device or other filters without hanging up. */
  async change(sound: Sound): Promise<void> {
    await this.#capture(sound);
    await this.#replaceTracks();
    if (sound.music === this.#music) return;
    this.#music = sound.music;
    this.move(); // how it is encoded is agreed on once a connection
  }

  /** setMuted opens or shuts the track. The room's own gate is another matter: see Api.mute. */
  setMuted(muted: boolean): void {
    this.#muted = muted;
    this.#delivery.setMuted(performance.now(), muted);
    if (this.#track) this.#track.enabled = !muted;
    if (this.#leveller) this.#leveller.output.enabled = !muted;
  }

  /** level is how loud the microphone is now, 0…1, muted or not. */
  level(): number {
    return this.#ear?.level() ?? 0;
  }

  /** silent reports whether the last call to level saw digital silence. */
  get silent(): boolean {
    return !!this.#ear?.silent;
  }

  kick(): void {
    this.#reconnector.kick();
  }

  move(): void {
    if (this.#reconnector.line.at !== "off") this.#reconnector.replace();
  }

  /** close hangs up and lets go of the device. */
  close(): void {
    this.#closed = true;
    clearInterval(this.#checking);
    this.#reconnector.stop();
    this.#release();
  }

  async #checkDelivery(): Promise<void> {
    const now = performance.now(); // before the statistics, so that a pause of the page is not taken for a stall
    const observe = async (sender: RTCRtpSender) => this.#delivery.observe(now, sender, await sender.getStats());
    if (!this.#muted) await Promise.allSettled([...this.#senders].map(observe));
    if (!this.#closed) this.#options.stalled(this.#delivery.stalled(now));
  }

  /** carries reports whether the newest connection works. A muted one gets no confirmation, but a node closes one that it cannot use. */
  #carries(): boolean {
    const newest = [...this.#senders].at(-1);
    return !!newest && newest.transport?.state !== "closed" && (this.#muted || this.#delivery.confirmed(newest));
  }

  /** capture replaces the track. Calls run in order, so the device that was selected last is the one that stays. */
  #capture(sound: Sound): Promise<void> {
    const done = this.#capturing.then(() => this.#captureNow(sound));
    this.#capturing = done.catch(() => undefined);
    return done;
  }

  async #captureNow({ filters, device, music }: Sound): Promise<void> {
    if (this.#closed) return;
    const stream = await capture(filters, device, music);
    this.#release();
    const track = stream.getAudioTracks()[0];
    if (this.#closed || !track) {
      for (const each of stream.getTracks()) each.stop();
      return;
    }
    track.enabled = !this.#muted;
    track.contentHint = filters.noise && !music ? "speech" : "music";
    track.addEventListener("ended", () => this.#options.unplugged());
    track.addEventListener("mute", () => track === this.#track && this.#options.interrupted(true));
    track.addEventListener("unmute", () => track === this.#track && this.#options.interrupted(false));
    this.#stream = stream;
    this.#track = track;
    this.#ear = new Ear(track); // which hears also what is muted: "you are muted" needs to know
    if (filters.gain && !music) this.#startLeveller(track, this.#ear).catch(() => undefined); // on failure, the track is sent as it is
    this.#options.captured(track);
  }

  async #startLeveller(track: MediaStreamTrack, { context }: Ear): Promise<void> {
    const loaded = await import("./leveller.ts");
    // replaceTrack fails only on a connection that has closed.
    if (track === this.#track) this.#leveller = new loaded.Leveller(context, track, () => void this.#replaceTracks().catch(() => undefined));
  }

  /** replaceTracks makes every connection send the current track. */
  async #replaceTracks(): Promise<void> {
    await Promise.all([...this.#senders].map((sender) => sender.replaceTrack(this.sent ?? null)));
  }

  #release(): void {
    this.#leveller?.close();
    this.#leveller = undefined;
    for (const track of this.#stream?.getTracks() ?? []) track.stop();
    this.#stream = undefined;
    this.#track = undefined;
    this.#ear?.close();
    this.#ear = undefined;
  }

  async #attempt(opened: () => void, signal: AbortSignal, base: string): Promise<void> {
    const { api, room, route } = this.#options;
    const peer = openPeer();
    let session: string | null = null;
    let lost = false;
    const { sender } = peer.addTransceiver(this.#track ?? "audio", { direction: "sendonly", streams: this.#stream ? [this.#stream] : [] });
    const accepted = (url: string | null, name: string | null) => {
      session = url;
      this.#name = name ?? this.#name;
      route.answered(base);
    };
    try {
      await negotiate({ peer, api, base, room, kind: "whip", signal, music: this.#music, replaces: () => this.#name, accepted });
      this.#senders.add(sender);
      if (this.#leveller?.active || sender.track !== this.#track) await this.#replaceTracks();
      opened();
      await ended(peer, signal);
      lost = !signal.aborted;
    } finally {
      this.#senders.delete(sender);
      peer.close();
      if (session !== null && !lost) api.hangUp(session);
    }
    // Whoever speaks from another device now is not to be thrown out there.
    if (session !== null && lost && (await api.endedBecause(session, signal)) === "replaced") throw new Problem(409, "", "replaced");
  }
}
