import type { Api } from "../core/api.ts";
import { Delivery, deliveryCheckMs } from "../core/delivery.ts";
import type { Line } from "../core/line.ts";
import { Problem } from "../core/problem.ts";
import type { Route } from "../core/route.ts";
import { Reconnector } from "../room/reconnector.ts";
import type { Sound } from "./capture.ts";
import { usesModel } from "./capture.ts";
import type { InputEvents } from "./input.ts";
import { Input } from "./input.ts";
import { ended, negotiate, openPeer } from "./peer.ts";

/**
 * How long a voice goes to both nodes when it changes over: the old one ends its session when the new one is heard, which takes a
 * second or so, and the new one ends its own where the room does not take it.
 */
const besideMs = 4_000;

/** What a microphone needs, and what it reports. */
export interface MicrophoneOptions extends InputEvents {
  api: Api;
  room: string;
  route: Route;
  sound: Sound;
  changed: (line: Line, error: unknown) => void;
  /** Called repeatedly with whether the microphone is unmuted while no node forwards its audio. */
  stalled: (is: boolean) => void;
}

/**
 * Microphone is one person's voice on its way to the room. It is muted until told otherwise; muted, the track is disabled
 * here, so that not even silence with breath in it leaves the machine, whatever the room's log says.
 */
export class Microphone {
  readonly input: Input;

  readonly #reconnector: Reconnector;
  readonly #options: MicrophoneOptions;
  readonly #senders = new Map<RTCRtpSender, (music: boolean) => void>(); // two while one connection replaces another
  readonly #delivery = new Delivery();
  #checking: ReturnType<typeof setInterval> | undefined;
  #muted = true; // neither the microphone nor played audio is sent
  #closed = false;
  #held = true; // connect has not been called, so a connection has no track and its state is not reported
  #name = ""; // of the latest session; nodes refuse a reconnect from it once the user speaks from another device

  constructor(options: MicrophoneOptions) {
    this.#options = options;
    this.input = new Input(options.sound, options, () => this.#send());
    this.#reconnector = new Reconnector({
      attempt: (opened, signal, base) =>
        this.#attempt(opened, signal, base).finally(() => {
          if (this.#held) throw new Problem(409, ""); // a final error, so that a held connection neither retries nor changes the route
        }),
      changed: (line, error) => this.#held || options.changed(line, error),
      route: options.route,
      beside: besideMs,
      carries: () => this.#carries(),
    });
  }

  /** hold connects and loads the audio graph in advance. The room knows nothing of the connection until it carries a track. */
  hold(): void {
    if (!this.#held || this.#reconnector.line.at !== "off") return;
    this.#reconnector.start();
    import("../graph/graph.ts").then(({ prefetchModel }) => usesModel(this.#options.sound) && prefetchModel()).catch(() => undefined);
  }

  /** connect begins to send the input. */
  connect(): void {
    if (this.#closed) return;
    if (this.#held && this.#senders.size > 0 && !this.#carries()) this.#reconnector.stop(); // the node has closed it
    this.#held = false;
    this.#reconnector.start();
    this.#send();
    this.#options.changed(this.#reconnector.line, undefined);
    this.#checking ??= setInterval(() => void this.#checkDelivery(), deliveryCheckMs);
  }

  /** setMuted opens or shuts the track. While audio is played, nodes must confirm its delivery even if the microphone is muted. */
  setMuted(muted: boolean, playing: boolean): void {
    this.#muted = muted && !playing;
    this.#delivery.setMuted(performance.now(), this.#muted);
    this.input.setMuted(muted);
  }

  kick(): void {
    if (this.#reconnector.line.at === "refused") this.move();
    this.#reconnector.kick();
  }

  /** move replaces the connection. A held one just ends, until the next call of hold. */
  move(): void {
    if (this.#held) this.#reconnector.stop();
    else if (this.#reconnector.line.at !== "off") this.#reconnector.replace();
  }

  /** close hangs up and lets go of the device. */
  close(): void {
    this.#closed = true;
    clearInterval(this.#checking);
    this.#reconnector.stop();
    this.input.close();
  }

  async #checkDelivery(): Promise<void> {
    const now = performance.now(); // before the statistics, so that a pause of the page is not taken for a stall
    const observe = async (sender: RTCRtpSender) => this.#delivery.observe(now, sender, await sender.getStats());
    if (!this.#muted) await Promise.allSettled([...this.#senders.keys()].map(observe));
    if (!this.#closed) this.#options.stalled(this.#delivery.stalled(now));
  }

  /** carries reports whether the newest connection works. A muted one gets no confirmation, but a node closes one that it cannot use. */
  #carries(): boolean {
    const newest = [...this.#senders.keys()].at(-1);
    return !!newest && newest.transport?.state !== "closed" && (this.#muted || this.#delivery.confirmed(newest));
  }

  /** send makes every connection send the input's current track. */
  #send(): void {
    const { sent, stereo } = this.input;
    if (this.#held) return;
    for (const [sender, setMusic] of this.#senders) {
      if (sent) sender.replaceTrack(sent).catch(() => undefined); // it fails only on a connection that has closed
      setMusic(stereo);
    }
  }

  async #attempt(opened: () => void, signal: AbortSignal, base: string): Promise<void> {
    const { api, room, route } = this.#options;
    const peer = openPeer();
    let session: string | null = null;
    let lost = false;
    const hold = this.#held;
    const { sender } = peer.addTransceiver((!hold && this.input.sent) || "audio", { direction: "sendonly" });
    const accepted = (url: string | null, name: string | null) => {
      session = url;
      this.#name = name ?? this.#name;
      route.answered(base);
    };
    try {
      const flags = () => (hold ? (["hold"] as const) : []);
      const replaces = () => (hold ? "" : this.#name);
      const setMusic = await negotiate({ peer, api, base, room, kind: "whip", signal, music: this.input.stereo, flags, replaces, accepted });
      this.#senders.set(sender, setMusic);
      this.#send();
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
