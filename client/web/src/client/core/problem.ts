/** What an error body may say (RFC 9457). */
interface ProblemBody {
  type?: unknown;
  title?: unknown;
  detail?: unknown;
  edges?: unknown;
  regions?: unknown;
  reason?: unknown;
  errors?: unknown;
  retryAt?: unknown;
  ban?: { reason?: unknown; contact?: unknown } | null;
}

/** Ban is the operator's reason for a ban from the mesh, and an https: or mailto: URL for an appeal. Either may be "". */
export interface Ban {
  reason: string;
  contact: string;
}

/** Problem is a refusal of the node, in its own words. */
export class Problem extends Error {
  readonly status: number;
  /** The last part of `type`, for example "forbidden" of "urn:rotunda:problem:forbidden"; "" when there is none. */
  readonly slug: string;
  /** Nodes to ask instead, the best first; none where the node names none. */
  readonly bases: readonly string[];
  /** The regions that the room is kept in, where the node stands outside of them. */
  readonly regions: readonly string[];
  /** How long the node asks not to be asked again, in ms; 0 where it does not say. */
  readonly after: number;
  /** Why somebody is banned, in the host's words; "" where they gave none. */
  readonly reason: string;
  /** The cause, if the problem type has several, such as "too-long", "floor-taken" or "locked". Otherwise it is "". */
  readonly code: string;
  /** The member of the request's body that is invalid, such as "title", or "". */
  field = "";
  /** The listener's position among those who wait for a place on the node, from 1. It is 0 if they are not in line. */
  position = 0;
  /** The base URL of a CDN through which the listener can hear the room instead of waiting, or "". */
  cdn = "";
  /** The core nodes among bases. */
  cores: readonly string[] = [];
  /** When a spent storage budget allows the request again, in ms since 1970. It is 0 for other problems. */
  retryAt = 0;
  /** It is set if the user is banned from the mesh. */
  ban: Ban | undefined;

  constructor(status: number, message: string, slug = "", bases: readonly string[] = [], regions: readonly string[] = [], after = 0, reason = "", code = "") {
    super(message);
    this.name = "Problem";
    this.status = status;
    this.slug = slug;
    this.bases = bases;
    this.regions = regions;
    this.after = after;
    this.reason = reason;
    this.code = code;
  }

  /** full reports whether the node lives and has no place now: who waits gets in. */
  get full(): boolean {
    return this.position > 0 || this.cdn !== "" || ["rate-limited", "too-many-streams", "overloaded"].includes(this.slug);
  }

  /**
   * final reports whether a retry cannot help. A room that is not live may be about to start, and a node that lags
   * behind the log may not know a new language yet.
   */
  get final(): boolean {
    return this.status >= 400 && this.status < 500 && this.status !== 408 && this.status !== 425 && this.status !== 429 && this.slug !== "not-live" && this.slug !== "unknown-language";
  }
}

/** unavailable reports whether a node has refused a request because of a temporary outage. */
export function unavailable(error: unknown): boolean {
  return error instanceof Problem && error.status === 503;
}

/** inTurn asks again, as often as it takes, where a node has no place for one more at the moment. waits is called each time. */
export async function inTurn<T>(ask: () => Promise<T>, waits: () => void): Promise<T> {
  for (;;) {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof Problem) || !error.full) throw error;
      waits();
      await new Promise((resolve) => setTimeout(resolve, Math.max(1_000, error.after) * (1 + Math.random())));
    }
  }
}

/** Longest text of a problem that is shown. */
const textMax = 300;

/**
 * readProblem returns the error of a response that is not 2xx, whatever its body contains. It rejects if the body is cut
 * off, because the status alone does not say whether a retry can help.
 */
export async function readProblem(response: Response): Promise<Problem> {
  const after = afterOf(response.headers.get("Retry-After"));
  const fallback = `${response.status} ${response.statusText}`.trim();
  const json = await response.text();
  try {
    const body = JSON.parse(json) as ProblemBody | null;
    const text = [body?.detail, body?.title].find((value) => typeof value === "string" && value !== "") as string | undefined;
    const type = typeof body?.type === "string" ? body.type : "";
    const reason = typeof body?.reason === "string" ? body.reason : "";
    const problem = new Problem(response.status, (text ?? fallback).slice(0, textMax), type.slice(type.lastIndexOf(":") + 1), basesOf(body?.edges), regionsOf(body?.regions), after, reason, codeOf(body?.errors));
    problem.position = Number(response.headers.get("Rotunda-Position")) || 0;
    problem.cdn = response.headers.get("Rotunda-CDN") ?? "";
    problem.field = /^body\.(\w+)/.exec(String((body?.errors as Array<{ location?: unknown }> | null | undefined)?.[0]?.location))?.[1] ?? "";
    problem.cores = basesOf(body?.edges, true);
    problem.retryAt = Date.parse(String(body?.retryAt)) || 0;
    const contact = String(body?.ban?.contact);
    if (body?.ban) problem.ban = { reason: String(body.ban.reason ?? ""), contact: /^(https|mailto):/.test(contact) ? contact : "" };
    return problem;
  } catch {
    return new Problem(response.status, fallback, "", [], [], after);
  }
}

/** Longest wait that a node may ask for, in ms. */
const afterMax = 60_000;

/** afterOf reads a Retry-After in seconds (RFC 9110 §10.2.3), which is how nodes write it. */
function afterOf(header: string | null): number {
  const seconds = Number(header);
  return header !== null && seconds > 0 ? Math.min(seconds * 1000, afterMax) : 0;
}

/** basesOf reads the addresses of the nodes that a problem names. */
function basesOf(edges: unknown, coresOnly = false): string[] {
  if (!Array.isArray(edges)) return [];
  return edges.map((node: { url?: unknown; edge?: unknown } | null) => (coresOnly && node?.edge ? null : node?.url)).filter((url) => typeof url === "string");
}

/** regionsOf reads the names of regions that a problem tells. */
function regionsOf(regions: unknown): string[] {
  return Array.isArray(regions) ? regions.filter((region) => typeof region === "string" && region !== "") : [];
}

/** codeOf reads what is wrong with the first part of the request that is named. */
function codeOf(errors: unknown): string {
  const code = Array.isArray(errors) ? (errors[0] as { code?: unknown } | null | undefined)?.code : undefined;
  return typeof code === "string" ? code : "";
}

/** Said is a failure that this page found itself, in words for the person. */
export class Said extends Error {}
