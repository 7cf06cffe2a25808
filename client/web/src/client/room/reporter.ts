// Reports a listener's playback to their node. It loads on demand, and the public client serves it as /client/v1-reporter.js.
import type { Api } from "../core/api.ts";
import type { Diagnosis, HearingProblem } from "../core/hearing.ts";
import { hearingOf, nobodySpeaks, verdictOf } from "../core/hearing.ts";
import { crowded } from "../core/line.ts";
import { pathOf } from "../core/path.ts";
import type { Reading } from "../core/playback-meter.ts";
import { periodMaxMs, PlaybackMeter } from "../core/playback-meter.ts";
import type { Presence } from "../core/presence.ts";
import type { Schema } from "../core/schema.ts";
import { onStage } from "../core/view.ts";
import type { Player } from "../media/player.ts";
import type { SessionContext } from "./session-state.ts";

const tickMs = 100;
/** The first report follows this long after the first audio, plus up to half as much again. */
const firstReportMs = 10_000;
/** The time between reports, and the least time between two if there is a problem or the user asks for help. */
const everyMs = 30_000;
const earlyMs = 15_000;
/** This much interruption makes the next report early. */
const troubleMs = 1_000;
/** A shorter period is not worth a report. */
const periodMinMs = 3_000;
const retryMs = 5_000;
/** About this many listeners of a room report. A node that wants fewer is asked again after shareLifeMs. */
const roomSample = 100;
const shareLifeMs = 600_000;
/** For how long a bad verdict explains why a listener cannot hear. */
const verdictLifeMs = 35_000;
/** How often a user on stage asks how well the room hears. */
const hearingMs = 10_000;
/** Packets with a lower volume are not speech. It is -50 dBov. */
const speechLevel = 0.003;

/** The dependencies of a Reporter. */
export interface ReporterOptions {
  api: Pick<Api, "playback" | "clock">;
  room: string;
  player: Pick<Player, "base" | "peer" | "session" | "stats" | "streamSeconds">;
  presence: () => Presence;
  /** The time from joining to the first audio, or 0 if the listener has waited for the room to start. */
  firstAudioMs: number;
  /** Returns whether missed audio is being played, and how much of it could not be played in total. */
  replay: () => { active: boolean; abandonedMs: number };
}

/** Reporter measures one visit's playback, and reports it if the listener is in the sample. On stage, it fetches how well the room hears. */
export class Reporter {
  readonly #code = newCode();
  readonly #draw = Math.random();
  readonly #meter = new PlaybackMeter();
  readonly #session: Pick<SessionContext, "shown" | "role" | "me">;
  readonly #options: ReporterOptions;
  readonly #timer = setInterval(() => this.#tick(), tickMs);
  readonly #began = performance.now();
  #from = this.#began; // the start of the next report's period
  #dueAt = this.#from + firstReportMs * (1 + Math.random() / 2);
  #counts = { behindMs: 0, skippedMs: 0, reconnects: 0, left: "" }; // of that period
  #sending: Promise<void> | undefined;
  #reported = false;
  #failed = false; // the last report was not accepted
  #unanswered = false; // it got no response at all
  #off = false; // the mesh accepts no reports
  #asked = false; // the user has asked for help
  #share = { value: 1, at: 0 };
  #problem: { cause: string; at: number } | undefined;
  #last: { at: number; connection?: object; base: string; node: string | null; skippedMs: number };
  #stream = { seconds: 0 }; // identifies the current HTTP stream
  #hearingAt = performance.now();

  constructor(session: Pick<SessionContext, "shown" | "role" | "me">, options: ReporterOptions) {
    this.#session = session;
    this.#options = options;
    this.#last = { at: this.#from, base: options.player.base, node: session.shown.value.node, skippedMs: options.replay().abandonedMs };
  }

  /** stop ends the visit with a last report. */
  stop(): void {
    const { view, sound } = this.#session.shown.value;
    clearInterval(this.#timer);
    if (this.#wanted && sound.at === "up" && !view?.removed[this.#session.me ?? ""]) void this.#report(periodMinMs);
    this.#session.shown.set({ hearing: null });
  }

  /** diagnose reports the recent playback, even outside the sample, and returns why the listener may not hear the room. */
  async diagnose(): Promise<Diagnosis> {
    await this.#report(this.#asked ? earlyMs : this.#reported ? periodMinMs : 0);
    this.#asked = true;
    const now = performance.now();
    const { view, blocked, paused, sound, feed, silent, cached, node, region } = this.#session.shown.value;
    const unmuted = Object.entries(view?.participants ?? {}).filter(([user, { live, muted }]) => live && !muted && user !== this.#session.me);
    const recent = this.#meter.spans(now - everyMs, now).reduce((sum, { impairedMs }) => sum + impairedMs, 0);
    const cause = this.#problem && now - this.#problem.at < verdictLifeMs ? this.#problem.cause : this.#reported ? "good" : undefined;
    const verdict = verdictOf({
      blocked: blocked || paused,
      everyoneMuted: unmuted.length === 0,
      quiet: nobodySpeaks(this.#session.shown.value),
      cause,
      full: crowded(sound),
      offline: cached ? silent : (sound.at !== "up" || silent) && (this.#unanswered || feed.at !== "up"),
      interrupted: recent >= troubleMs || sound.at !== "up" || silent,
      poorSpeaker: unmuted.some(([, { ssrc }]) => this.#options.presence().poorUplinks.includes(ssrc)),
    });
    const code = this.#mayReport && (this.#reported || !onStage(this.#session.role)) ? this.#code : ""; // users on stage send no reports
    const details = [
      ...(code ? [`Code: ${code}`] : []),
      `Time: ${new Date(this.#options.api.clock.now).toISOString()}`,
      `Room: ${this.#options.room}`,
      `Verdict for the last 30 s: ${verdict}`,
      cached ? "Server: the CDN, hls" : `Server: ${node ?? "unknown"} (${region ?? "unknown"}), ${this.#transport}`,
      `Interrupted in the last 30 s: ${(recent / 1000).toFixed(1)} s`,
      `Browser: ${navigator.userAgent}`,
    ];
    return { verdict, code, details: details.join("\n") };
  }

  get #sampled(): boolean {
    const share = performance.now() - this.#share.at < shareLifeMs ? this.#share.value : 1;
    return this.#draw < Math.min(share, roomSample / Math.max(1, this.#options.presence().listeners));
  }

  /** mayReport is false if reports are off, no node has served the listener, or they have neither a token nor a WHEP session. */
  get #mayReport(): boolean {
    const { base, session } = this.#options.player;
    return !this.#off && base !== "" && !this.#session.shown.value.cached && (this.#session.me !== undefined || session !== "");
  }

  get #wanted(): boolean {
    return this.#mayReport && (this.#sampled || this.#asked);
  }

  get #transport(): "udp" | "tcp" | "turn" | "http" {
    if (this.#session.shown.value.delayed) return "http";
    return ({ UDP: "udp", TCP: "tcp", TURN: "turn" } as const)[pathOf(this.#options.player.stats?.report ?? []).transport ?? "UDP"];
  }

  #tick(): void {
    const now = performance.now();
    const { view, blocked, behind, cached, node } = this.#session.shown.value;
    const { active, abandonedMs } = this.#options.replay();
    const skippedMs = abandonedMs + this.#meter.skippedMs;
    const last = this.#last;
    const reading = this.#read();
    const { base } = this.#options.player;
    if (this.#meter.slept(now, Date.now())) this.#from = now;
    this.#last = {
      at: now,
      base,
      node: base === last.base ? (last.node ?? node) : node, // the state names the next node before its audio plays
      skippedMs,
      ...((reading ?? last.connection) && { connection: reading?.connection ?? last.connection! }),
    };
    if (cached || onStage(this.#session.role) || view?.state !== "live") {
      this.#meter.pause();
      this.#from = now;
      if (!cached && view?.state === "live" && now - this.#hearingAt >= hearingMs) void this.#fetchHearing();
      return;
    }
    this.#session.shown.set({ hearing: null });
    if (blocked) this.#meter.pause();
    else this.#meter.observe(now, reading, active);
    this.#counts.skippedMs += skippedMs - last.skippedMs;
    if (behind && !behind.controls) this.#counts.behindMs += now - last.at;
    if (reading && last.connection && reading.connection !== last.connection) this.#counts.reconnects++;
    if (last.node && base !== last.base) this.#counts.left = last.node;
    if (!this.#wanted) {
      if (now - this.#from > periodMaxMs) this.#counts = { behindMs: 0, skippedMs: 0, reconnects: 0, left: "" }; // no report will cover them
      return;
    }
    const early = !this.#failed && now - this.#from >= earlyMs && this.#meter.spans(this.#from, now).reduce((sum, s) => sum + s.impairedMs, 0) >= troubleMs;
    if (now >= this.#dueAt || early) void this.#report(periodMinMs);
  }

  #read(): Reading | undefined {
    const { peer, stats, streamSeconds } = this.#options.player;
    if (this.#session.shown.value.delayed) {
      if (streamSeconds < this.#stream.seconds) this.#stream = { seconds: 0 };
      this.#stream.seconds = streamSeconds;
      return {
        connection: this.#stream,
        received: streamSeconds,
        timestamp: Math.round(streamSeconds * 48_000) >>> 0,
        concealedMs: 0,
        concealments: 0,
        speech: false,
      };
    }
    if (!peer || stats?.peer !== peer) return undefined;
    const inbound = [...stats.report.values()].filter(({ type }) => type === "inbound-rtp") as RTCInboundRtpStreamStats[];
    const receiver = peer.getReceivers()[0];
    const track = inbound.find(({ trackIdentifier }) => trackIdentifier === receiver?.track.id) ?? inbound[0];
    const [packet] = receiver?.getSynchronizationSources() ?? [];
    const named = receiver?.getContributingSources().some(({ rtpTimestamp }) => rtpTimestamp === packet?.rtpTimestamp) === true;
    return {
      connection: peer,
      received: track?.packetsReceived ?? 0,
      timestamp: packet?.rtpTimestamp,
      concealedMs: (track?.concealedSamples ?? 0) / 48,
      concealments: track?.concealmentEvents ?? 0,
      speech: named && (packet?.audioLevel ?? 1) >= speechLevel,
    };
  }

  /** report sends a report if its period has at least this length, unless one is being sent. It never rejects. */
  #report(leastMs: number): Promise<void> {
    const due = this.#mayReport && !onStage(this.#session.role) && performance.now() - this.#from >= leastMs;
    if (due) this.#sending ??= this.#send().finally(() => (this.#sending = undefined));
    return this.#sending ?? Promise.resolve();
  }

  async #send(): Promise<void> {
    const { api, room, player, firstAudioMs } = this.#options;
    const now = performance.now();
    const from = Math.max(this.#from, now - periodMaxMs);
    const { behindMs, skippedMs, reconnects, left } = this.#counts;
    const session = player.session.slice(player.session.lastIndexOf("/") + 1);
    const report: Schema<"PlaybackReport"> = {
      code: this.#code,
      session,
      transport: this.#transport,
      periodMs: Math.floor(now - from),
      elapsedMs: Math.ceil(now - this.#began),
      firstAudioMs: this.#reported ? 0 : Math.min(Math.round(firstAudioMs), 600_000),
      behindMs: Math.floor(Math.min(behindMs, now - from)),
      skippedMs: Math.floor(Math.min(skippedMs, now - from)),
      reconnects: Math.min(reconnects, 100),
      left,
      blocked: this.#session.shown.value.blocked,
      unsampled: !this.#sampled,
      spans: this.#meter.spans(from, now),
    };
    try {
      const { cause, share, nextMs } = await api.playback<Schema<"PlaybackVerdict">>(
        player.base,
        room,
        report,
        this.#session.me === undefined ? session : undefined,
      );
      const counts = this.#counts;
      this.#counts = {
        behindMs: counts.behindMs - behindMs,
        skippedMs: counts.skippedMs - skippedMs,
        reconnects: counts.reconnects - reconnects,
        left: counts.left === left ? "" : counts.left,
      };
      [this.#from, this.#dueAt, this.#share] = [now, now + Math.max(nextMs, earlyMs), { value: share, at: now }];
      [this.#off, this.#reported, this.#failed, this.#unanswered] = [!cause, !!cause, false, false];
      if (cause && cause !== "good") this.#problem = { cause, at: now };
    } catch (error) {
      const { status } = error as { status?: number }; // this module is bundled separately, so it cannot use instanceof
      [this.#failed, this.#unanswered] = [true, status === undefined];
      this.#dueAt = performance.now() + (status === undefined ? retryMs : everyMs);
    }
  }

  async #fetchHearing(): Promise<void> {
    const { api, room, player, presence } = this.#options;
    const { shown } = this.#session;
    this.#hearingAt = performance.now();
    const listened = presence().listeners > 0 && shown.value.sound.at === "up";
    const counts = listened && (await api.playback<Record<HearingProblem | "listeners", number>>(player.base, room).catch(() => undefined));
    const hearing = counts && shown.value.joined ? hearingOf(counts) : null;
    if (JSON.stringify(hearing) !== JSON.stringify(shown.value.hearing)) shown.set({ hearing });
  }
}

/** newCode returns eight random characters of Crockford's base 32. */
function newCode(): string {
  const characters = [...crypto.getRandomValues(new Uint8Array(8))].map((byte) => "0123456789ABCDEFGHJKMNPQRSTVWXYZ"[byte % 32]).join("");
  return `${characters.slice(0, 4)}-${characters.slice(4)}`;
}
