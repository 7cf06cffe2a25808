import { backoff } from "../core/backoff.ts";
import type { Call, RoomRoutes } from "../core/calls.ts";
import { query, segment } from "../core/calls.ts";
import { Problem } from "../core/problem.ts";
import type { Poll, Question, QuestionOptions, Questions, QuestionState } from "../core/questions.ts";
import type { RoomApi } from "../core/room-api.ts";
import { sleep } from "./sleep.ts";

/** The mean time between two requests for a watched list. */
const refreshMs = 3_000;
/** How often a vote or question is sent while nodes fail. The session moves to another node meanwhile. */
const attempts = 8;

export const noQuestions: QuestionState = { status: "loading", questions: [], own: [], counts: { pending: 0, approved: 0, answered: 0 }, nextCursor: "" };

/** Visit is the part of a session that a QuestionClient uses. */
interface Visit {
  readonly api: Pick<RoomApi, "send" | "read">;
  readonly pass: string;
}

/** QuestionClient implements Questions. A watched list is polled, so its traffic does not depend on the room's activity. */
export class QuestionClient implements Questions {
  readonly #visit: Visit;
  readonly #identify: (() => Promise<void>) | undefined;
  #written = new AbortController(); // aborted and replaced by each write, which makes the watched lists refresh

  /** identify is called before each write. */
  constructor(visit: Visit, identify?: () => Promise<void>) {
    this.#visit = visit;
    this.#identify = identify;
  }

  watch = (listener: (state: QuestionState) => void, options: QuestionOptions = {}): (() => void) => {
    const watching = new AbortController();
    void this.#watch(listener, options, watching.signal);
    return () => watching.abort();
  };

  ask = (text: string, { anonymous = false } = {}): Promise<Question> => this.#retry("POST", `/questions${this.#pass()}`, { text, anonymous });
  vote = (id: string, up = true): Promise<Question> => this.#retry(up ? "PUT" : "DELETE", `${question(id)}/vote${this.#pass()}`);
  remove = (id: string): Promise<void> => this.#retry("DELETE", `${question(id)}${this.#pass()}`);
  report = (id: string, reason: string, note = ""): Promise<{ id: string; room: string }> =>
    this.#write("POST", `${question(id)}/reports${this.#pass()}`, { reason, note });
  voteInPoll = (id: number, option: number): Promise<Poll> => this.#retry("PUT", `/polls/${segment(id)}/vote${this.#pass()}`, { option });
  poll = (id: number): Promise<Poll> => this.#visit.api.send("GET", `/polls/${segment(id)}${this.#pass()}`);
  polls = async (): Promise<Poll[]> => (await this.#visit.api.send<{ polls: Poll[] }>("GET", `/polls${this.#pass()}`)).polls;
  approve = (id: string): Promise<void> => this.#command("POST", `${question(id)}/approve`);
  show = (id: string | null): Promise<void> => (id === null ? this.#command("DELETE", "/current-question") : this.#command("POST", `${question(id)}/show`));
  invite = (id: string): Promise<void> => this.#command("POST", `${question(id)}/invite`);
  answer = (id: string): Promise<void> => this.#command("POST", `${question(id)}/answer`);
  openPoll: Questions["openPoll"] = (poll) => this.#command("POST", "/polls", poll);
  closePoll = (id: number): Promise<void> => this.#command("POST", `/polls/${segment(id)}/close`);
  hidePoll = (): Promise<void> => this.#command("DELETE", "/current-poll");
  removePoll = (id: number): Promise<void> => this.#command("DELETE", `/polls/${segment(id)}`);
  csv: Questions["csv"] = async (what) => (await this.#visit.api.read(`/${what}.csv`)).blob();

  async #watch(listener: (state: QuestionState) => void, options: QuestionOptions, signal: AbortSignal): Promise<void> {
    let state = noQuestions;
    let etag = "";
    while (!signal.aborted) {
      const written = this.#written.signal;
      const before = state;
      try {
        const path = `/questions${query({ ...options, pass: this.#visit.pass })}` as const;
        const response = globalThis.document?.hidden && etag ? null : await this.#visit.api.read(path, etag);
        if (response?.ok) {
          const list = (await response.json()) as QuestionState;
          state = { ...noQuestions, ...list, counts: { ...noQuestions.counts, ...list.counts }, status: "live" };
          etag = response.headers.get("ETag") ?? "";
        }
      } catch {
        etag = "";
        if (state.status !== "failed") state = { ...state, status: "failed" };
      }
      // A response that was overtaken by a write would undo that write on the screen.
      if (written.aborted) [state, etag] = [before, ""];
      else if (state !== before && !signal.aborted) listener(state);
      await sleep(refreshMs * (0.75 + Math.random() / 2), signal, written);
    }
  }

  /** pass returns the query for a locked room. */
  #pass() {
    return query({ pass: this.#visit.pass });
  }

  async #write<T>(...call: Call<RoomRoutes>): Promise<T> {
    await this.#identify?.();
    const result = await this.#visit.api.send<T>(...call);
    this.#written.abort();
    this.#written = new AbortController();
    return result;
  }

  /** command sends a host's command. A lock does not apply to hosts. */
  async #command(...call: Call<RoomRoutes>): Promise<void> {
    await this.#write(...call);
  }

  /** retry sends a request that is safe to repeat, until a node accepts or refuses it. */
  async #retry<T>(...call: Call<RoomRoutes>): Promise<T> {
    for (let failures = 1; ; failures++) {
      try {
        return await this.#write(...call);
      } catch (error) {
        const lost = error instanceof Problem ? error.status >= 500 : error instanceof TypeError || (error as Error).name === "TimeoutError";
        if (!lost || failures === attempts) throw error;
        await new Promise((resolve) => setTimeout(resolve, backoff(failures, Math.random())));
      }
    }
  }
}

const question = (id: string) => `/questions/${segment(id)}` as const;
