// Derives the hops of a room's audio from its trace. The rules are those of `rotunda trace`.
import type { Trace, TraceNode, TraceStream } from "../client/core/operator.ts";
import { byName } from "./layout.ts";

/** Hop is a node on the path of a room's program. A measurement is null if it is not known. */
export interface Hop {
  node: string;
  region: string;
  /** The number of links between the home and this node. */
  depth: number;
  /** The node that sends the program here, or "". */
  from: string;
  /** The nodes that send a redundant copy. */
  alsoFrom: string[];
  listeners: number;
  /** Whether the node or some of its listeners should receive the program and do not. */
  silent: boolean;
  /** The time from the home to this node, and the part of it that the last link adds. */
  ageMs: number | null;
  addedMs: number | null;
  lost: number | null;
  /** The one-way delay and the loss between the node and its listeners. */
  lastMileMs: number | null;
  lastMileLost: number | null;
}

/** programAt returns the newest program that a node receives or mixes. A standby's own program is not played. */
function programAt(trace: Trace, node: TraceNode): TraceStream | undefined {
  const played = (stream: TraceStream) => (stream.ways?.length ? stream.ways.some((way) => way.heard) : node.node === trace.home);
  return newest((node.streams ?? []).filter((stream) => stream.track.startsWith("program") && played(stream)));
}

const newest = (streams: TraceStream[]): TraceStream | undefined => streams.sort((a, b) => b.epoch - a.epoch)[0];

/** lossOf returns the loss on the best path, which is an upper bound for the share of frames that arrived on no path. */
function lossOf(stream: TraceStream | undefined): number | null {
  const measured = (stream?.ways ?? []).filter((way) => way.frames > 0);
  return measured.length === 0 ? null : Math.min(...measured.map((way) => way.lost));
}

/** hops lists the nodes in depth-first order from the home. Nodes whose sender is unknown follow at the end. */
export function hops(trace: Trace): Hop[] {
  const nodes = [...(trace.nodes ?? [])].sort((a, b) => Number(b.node === trace.home) - Number(a.node === trace.home) || byName(a.node, b.node));
  const programs = new Map(nodes.map((node) => [node.node, programAt(trace, node)]));
  const ageAt = (node: string) => (node === trace.home ? 0 : programs.get(node)?.age_ms);
  const all = nodes.map((node): Hop => {
    const program = programs.get(node.node);
    const [from = "", ...alsoFrom] = [...(program?.ways ?? [])].sort((a, b) => b.first - a.first).map((way) => way.path[0] ?? "");
    const [age, before] = [ageAt(node.node), ageAt(from)];
    const rtt = node.listener_rtt_ms ?? 0;
    return {
      node: node.node,
      region: node.region,
      depth: 0,
      from,
      alsoFrom,
      listeners: node.listeners,
      silent: (node.silent ?? 0) > 0,
      ageMs: age === undefined ? null : Math.max(age, 0), // differences between clocks can make an age negative
      addedMs: age === undefined || before === undefined ? null : Math.max(age - before, 0),
      lost: lossOf(program),
      lastMileMs: rtt > 0 ? rtt / 2 : null,
      lastMileLost: rtt > 0 ? node.listener_lost : null,
    };
  });
  const ordered = new Map<string, Hop>();
  const visit = (hop: Hop, depth: number) => {
    if (ordered.has(hop.node)) return; // while a plan changes, two nodes may each name the other as their sender
    ordered.set(hop.node, { ...hop, depth });
    for (const child of all) if (child.from === hop.node) visit(child, depth + 1);
  };
  for (const hop of all) visit(hop, 0);
  return [...ordered.values()];
}

/** uplink returns the delay and the loss of a speaker's stream on its way to the home, or null if it does not arrive there. */
export function uplink(trace: Trace, user: string): { ageMs: number; lost: number | null } | null {
  const streams = trace.nodes?.find((node) => node.node === trace.home)?.streams ?? [];
  const stream = newest(streams.filter((each) => `${each.track}/`.startsWith(`mic/${user}/`)));
  return stream ? { ageMs: stream.ways?.length ? Math.max(stream.age_ms, 0) : 0, lost: lossOf(stream) } : null;
}
