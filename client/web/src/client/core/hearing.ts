/** HearingProblem says why listeners hear badly: a speaker's connection, the service, their own networks, or playback that waits for a tap. */
export type HearingProblem = "speaker" | "mesh" | "network" | "blocked";

/** Hearing counts how well a room's listeners have heard it in the last half minute. In a large room, the counts are estimates. */
export interface Hearing {
  /** The listeners whose clients report their playback. */
  listeners: number;
  /** Those of them who hear the room well. */
  well: number;
  /** The problem that the host should act on, if there is one, and how many listeners have it. */
  problem: HearingProblem | null;
  affected: number;
}

/** Diagnosis is the answer to "Can't hear?". */
export interface Diagnosis {
  /**
   * muted means that nobody on stage is unmuted, quiet that nobody is speaking, and good that the audio arrives and plays. unreachable means
   * that no node answers, full that the user waits for a place, and unknown that the audio was interrupted without evidence of a cause.
   */
  verdict: "good" | "muted" | "quiet" | "full" | "unreachable" | "unknown" | HearingProblem;
  /** The code by which an operator finds the session, or "" if reports are off, a speaker has sent none, or an anonymous listener has no WHEP session. */
  code: string;
  /** A few lines in English for a support request. */
  details: string;
}

/** The share and the number of listeners from which each problem concerns the host. A few poor networks are normal. */
const thresholds = { speaker: [0.25, 1], mesh: [0.25, 1], network: [0.5, 2], blocked: [0.5, 2] } as const;

/** hearingOf derives the state from a node's counts. It returns null if no listener has reported. */
export function hearingOf(counts: Record<HearingProblem | "listeners", number>): Hearing | null {
  const { listeners } = counts;
  if (!(listeners > 0)) return null;
  const problems = Object.keys(thresholds) as HearingProblem[];
  const serious = (problem: HearingProblem) => counts[problem] >= Math.max(thresholds[problem][0] * listeners, Math.min(thresholds[problem][1], listeners));
  const problem = problems.filter(serious).sort((a, b) => counts[b] - counts[a])[0] ?? null;
  const well = Math.max(0, listeners - problems.reduce((sum, each) => sum + counts[each], 0));
  return { listeners, well, problem, affected: problem ? Math.min(counts[problem], listeners) : 0 };
}

/** nobodySpeaks reports whether the audio is known to have no speech. Only the live WebRTC stream names its active speakers. */
export function nobodySpeaks({ quiet, delayed, behind }: { quiet: boolean; delayed: boolean; behind: object | null }): boolean {
  return quiet && !delayed && !behind;
}

/** Symptoms describes the state of a client's playback. */
export interface Symptoms {
  blocked: boolean;
  everyoneMuted: boolean;
  /** Whether the stream has had no active speaker for a while. */
  quiet?: boolean;
  /** The cause that the node named in a recent verdict, "good", or undefined if it has given none. */
  cause: string | undefined;
  /** Whether the user waits for a place. */
  full?: boolean;
  /** Whether the node, or the CDN, cannot be reached. */
  offline: boolean;
  /** Whether the client has measured interruptions, and whether an unmuted speaker has a poor connection. */
  interrupted: boolean;
  poorSpeaker: boolean;
}

/** verdictOf returns why a listener cannot hear. The client can measure an interruption, but only a node can name its cause. */
export function verdictOf({ blocked, everyoneMuted, quiet, cause, full, offline, interrupted, poorSpeaker }: Symptoms): Diagnosis["verdict"] {
  if (blocked) return "blocked";
  if (full) return "full";
  if (offline) return "unreachable";
  if (everyoneMuted) return "muted";
  if (cause === "cascade" || cause === "node") return "mesh";
  if (cause === "speaker" || cause === "network") return cause;
  if (poorSpeaker) return "speaker";
  return interrupted || cause === "unknown" ? "unknown" : quiet ? "quiet" : "good";
}
