import type { HearingProblem, Symptoms } from "./hearing.ts";
import { verdictOf } from "./hearing.ts";

/** supportedVerdict returns why a listener cannot hear. The client can measure an interruption, but only a node can name its cause. */
export function supportedVerdict(symptoms: Symptoms): Diagnosis["verdict"] {
  if (symptoms.offline && !symptoms.blocked) return "unreachable";
  const verdict = verdictOf({ ...symptoms, interrupted: false });
  return verdict === "good" && (symptoms.interrupted || symptoms.cause === "unknown") ? "unknown" : verdict;
}

/** Diagnosis is the answer to "Can't hear?". */
export interface Diagnosis {
  /**
   * muted means that nobody on stage is unmuted, and good that the audio arrives and plays. unreachable means that no node answers, and
   * unknown that the audio was interrupted without evidence of a cause.
   */
  verdict: "good" | "muted" | "unreachable" | "unknown" | HearingProblem;
  /** The code by which an operator finds the session, or "" if reports are off or an anonymous listener has no WHEP session. */
  code: string;
  /** A few lines in English for a support request. */
  details: string;
}
