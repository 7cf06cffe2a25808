// Captions the user's own speech on this device. It loads only for speakers in rooms that ask for that.
import type { SpokenLine } from "../core/dictation.ts";
import { Dictation } from "../core/dictation.ts";
import { interprets } from "../core/interpretation.ts";
import { Store } from "../core/store.ts";
import { onStage } from "../core/view.ts";
import type { Model } from "../media/speech.ts";
import { findModel, installModel, recognize } from "../media/speech.ts";
import type { Session } from "./session.ts";
import { sleep } from "./sleep.ts";
import { readStored, store } from "./storage.ts";

const consentKey = "rotunda.ownCaptions";
/** How often a running captioner looks for a pause, another track or an ended recognition. */
const tickMs = 500;
/** The least time between two posts. Nodes accept four a second. */
const postMs = 350;
/** How often a final line is posted, and how long to wait after a failed request. */
const [attempts, retryMs] = [3, 1_000];
/** How long the download of a model may take. */
const installMs = 300_000;
/** The captioner gives up after this many failures without a result. A recognition that ends within briefMs has failed too. */
const [failuresMax, briefMs] = [4, 1_000];

/** Phase is "none" if the room does not ask for captions or the browser cannot make them, and "asking" until the user agrees or declines. */
export type Phase = "none" | "asking" | "declined" | "installing" | "on" | "failed";

type Visit = Pick<Session, "shown" | "me" | "role" | "api" | "publisher">;

/** OwnCaptions recognizes the track that the session sends, and posts the text. That track is silent while the user is muted. */
export class OwnCaptions {
  readonly state = new Store<{ phase: Phase }>({ phase: "none" });

  readonly #session: Visit;
  readonly #dictation = new Dictation(Date.now().toString(36));
  readonly #unsent = new Map<string, SpokenLine>(); // the latest version of each line, in order
  #language = ""; // that the room asks for, or ""
  #model: Model | undefined;
  #running: { track: MediaStreamTrack; stop: () => void } | undefined;
  #works = false; // a recognition has started in this phase
  #failures = 0;
  #notBefore = 0; // when the next recognition may start
  #timer: ReturnType<typeof setTimeout> | undefined;
  #posting = false;
  #reportAfter = 0;

  constructor(session: Visit) {
    this.#session = session;
    session.shown.subscribe(() => this.#sync());
    this.#sync();
  }

  /** choose records the user's choice for all rooms. Call it in a user gesture, because it may start a download. */
  async choose(on: boolean): Promise<void> {
    store(consentKey, on ? "yes" : "no");
    const model = this.#model;
    if (!model) return;
    if (!on || model.installed) return this.#enter(on ? "on" : "declined");
    this.#enter("installing");
    const waiting = new AbortController();
    model.installed = (await Promise.race([installModel(model.lang), sleep(installMs, waiting.signal)])) === true;
    waiting.abort();
    if (model === this.#model && this.state.value.phase === "installing") this.#enter(model.installed ? "on" : "failed");
  }

  #enter(phase: Phase): void {
    this.#works = false;
    this.#failures = 0;
    this.state.set({ phase });
    this.#sync();
  }

  async #selectLanguage(language: string): Promise<void> {
    this.#language = language;
    this.#model = undefined;
    this.#enter("none");
    const model = language === "" ? undefined : await findModel(language === "und" ? navigator.language : language);
    if (!model || language !== this.#language) return;
    this.#model = model;
    const consent = readStored(consentKey);
    this.#enter(consent === "no" ? "declined" : consent === "yes" && model.installed ? "on" : "asking"); // a download needs another tap
  }

  #sync(): void {
    const { shown, me, role, publisher } = this.#session;
    const { view, joined, microphone } = shown.value;
    const language = (joined && onStage(role) && !interprets(view, me) && view?.captions?.devices) || "";
    if (language !== this.#language) return void this.#selectLanguage(language);
    const sends = microphone === "on" && view?.state === "live"; // nothing is recognized backstage
    const track = sends && this.state.value.phase === "on" ? publisher.microphone?.input.sent : undefined;
    if (this.#running && this.#running.track !== track) this.#stop();
    if (track && !this.#running && Date.now() >= this.#notBefore) this.#start(track);
    this.#post(this.#dictation.wait(Date.now()));
    const self = view?.participants[me ?? ""];
    const outdated = sends && language !== "" && !!self?.live && (self.captioned === true) !== this.#works;
    if (outdated) this.#report();
    clearTimeout(this.#timer);
    if (outdated || (sends && this.state.value.phase === "on")) this.#timer = setTimeout(() => this.#sync(), tickMs);
  }

  #start(track: MediaStreamTrack): void {
    const since = Date.now();
    const stop = recognize(track, this.#model!.lang, {
      started: () => {
        this.#works = true;
        this.#sync();
      },
      heard: (transcript, final) => {
        this.#failures = 0;
        this.#post(this.#dictation.hear(transcript, final, Date.now()));
      },
      ended: (error) => {
        this.#stop();
        this.#failures = error !== "" || Date.now() - since < briefMs ? this.#failures + 1 : 0;
        this.#notBefore = Date.now() + this.#failures * tickMs;
        if (this.#failures < failuresMax) this.#sync();
        else this.#enter("failed");
      },
    });
    this.#running = { track, stop };
  }

  #stop(): void {
    this.#running?.stop();
    this.#running = undefined;
    this.#post(this.#dictation.end());
  }

  /** report sends whether this device captions the user. sync repeats it until the room's view agrees. */
  #report(): void {
    if (Date.now() < this.#reportAfter) return;
    this.#reportAfter = Date.now() + 2 * retryMs;
    this.#session.api.send("PUT", "/captions/device", { captioned: this.#works }).catch(() => undefined);
  }

  #post(lines: SpokenLine[]): void {
    for (const line of lines) this.#unsent.set(line.id, line);
    if (!this.#posting && lines.length > 0) void this.#postAll();
  }

  /** postAll posts one line at a time. It drops a line that the room keeps refusing, for example because it has not heard the speech. */
  async #postAll(): Promise<void> {
    this.#posting = true;
    for (const [id, { text, partial, start, end }] of this.#unsent) {
      this.#unsent.delete(id);
      for (let left = partial ? 1 : attempts; left > 0 && Date.now() - end < 2 * attempts * retryMs; left--) {
        const body = { id, text, partial, delayMs: Math.max(0, Math.round(Date.now() - end)), durationMs: Math.max(1, Math.round(end - start)) };
        const failed = await this.#session.api.send("POST", "/captions/device", body).then(
          () => false,
          () => true,
        );
        await sleep(failed && !partial ? retryMs : postMs);
        if (!failed) break;
      }
    }
    this.#posting = false;
  }
}

const captioners = new WeakMap<Visit, OwnCaptions>();

/** ownCaptionsOf returns a session's captioner. It runs for as long as the session sends audio, whichever screen is shown. */
export function ownCaptionsOf(session: Visit): OwnCaptions {
  if (!captioners.has(session)) captioners.set(session, new OwnCaptions(session));
  return captioners.get(session)!;
}
