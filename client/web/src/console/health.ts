// Derives what the mesh screen shows from the API's description of the mesh.
import type { MeshLink, MeshNode } from "../client/core/operator.ts";

/** Tone is the colour of a status. */
export type Tone = "good" | "warn" | "bad" | "idle";

/** The shares from which packet loss and load are highlighted. They match the problems that node/feature/operator/overview reports. */
const lossWarning = 0.05;
const loadWarning = 0.85;

export const lossTone = (share: number): Tone => (share >= lossWarning ? "warn" : "good");
export const loadTone = (share: number): Tone => (share >= loadWarning ? "warn" : "good");

/** worst returns the most severe tone. */
export function worst(tones: readonly Tone[]): Tone {
  return (["bad", "warn", "good"] as const).find((tone) => tones.includes(tone)) ?? "idle";
}

/** NodeView is a node with its status. The load of a node that is not running is zero. */
export interface NodeView extends MeshNode {
  running: boolean;
  status: string;
  tone: Tone;
}

export function viewOf(node: MeshNode): NodeView {
  const running = node.state !== "dead" && node.state !== "left";
  return { ...node, ...(running ? {} : { listeners: 0, speakers: 0, load: 0 }), running, status: statusOf(node), tone: toneOf(node) };
}

function toneOf({ state, health, stopped }: MeshNode): Tone {
  if (state === "dead" && stopped && health !== "critical") return "warn";
  if (state === "dead" || health === "critical") return "bad";
  if (state === "draining" || state === "left") return "idle";
  return health === "warning" || state === "suspect" ? "warn" : "good";
}

function statusOf(node: MeshNode): string {
  if (node.stopped) return "Stopped";
  if (node.state !== "alive") return { dead: "Missing", left: "Stopped", suspect: "Not responding", draining: "Draining" }[node.state];
  if (node.silent) return "No audio";
  if (node.isolated) return "Isolated";
  if (node.answer === "unreachable") return "Unreachable";
  if (node.notReady) return "Not ready";
  if (node.waiting) return "Full";
  return { critical: "Failing", warning: "Warning", ok: "Healthy" }[node.health];
}

export function linkTone(link: MeshLink): Tone {
  if (link.state === "down" || link.condition === "lossy" || link.condition === "dropping") return "bad";
  return link.state === "suspect" || link.condition ? "warn" : lossTone(link.loss);
}

/** RegionLink summarizes the links between the nodes of two regions. */
export interface RegionLink {
  a: string;
  b: string;
  /** The shortest round-trip time, or 0 if all links are down. */
  rttMs: number;
  /** bad if all links are down, and warn if some are down or lose packets. */
  tone: Tone;
}

/** regionLinks groups the links by pair of regions, with the unhealthy ones last so that they are drawn on top. */
export function regionLinks(nodes: readonly NodeView[]): RegionLink[] {
  // A link to a missing node says nothing about the network between the regions.
  const regionOf = new Map(nodes.filter((node) => node.running).map((node) => [node.id, node.region]));
  const pairs = new Map<string, { a: string; b: string; links: MeshLink[] }>();
  for (const node of nodes) {
    for (const link of node.links) {
      const other = regionOf.get(link.peer);
      if (other === undefined || other === node.region) continue;
      const [a, b] = other < node.region ? [other, node.region] : [node.region, other];
      const pair = pairs.get(`${a} ${b}`) ?? { a, b, links: [] };
      pair.links.push(link);
      pairs.set(`${a} ${b}`, pair);
    }
  }
  const order: Tone[] = ["good", "warn", "bad"];
  return [...pairs.values()]
    .map(({ a, b, links }): RegionLink => {
      const up = links.filter((link) => link.state !== "down");
      if (up.length === 0) return { a, b, rttMs: 0, tone: "bad" };
      return { a, b, rttMs: Math.min(...up.map((link) => link.rttMs)), tone: links.every((link) => linkTone(link) === "good") ? "good" : "warn" };
    })
    .sort((x, y) => order.indexOf(x.tone) - order.indexOf(y.tone));
}

/** alternatives lists the nodes that could serve the console in place of the given one: healthy ones first, and from different regions. */
export function alternatives(nodes: readonly MeshNode[], except: string): MeshNode[] {
  const others = nodes.filter(({ id, state, url }) => id !== except && (state === "alive" || state === "suspect") && /^https?:\/\//.test(url));
  const rank = (node: MeshNode) => 2 * Number(node.health !== "ok") + Number(others.find((other) => other.region === node.region) !== node);
  return [...others].sort((a, b) => rank(a) - rank(b));
}
