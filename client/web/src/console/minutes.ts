// Sums up the listener-minutes that the nodes report.
import type { MeshNode } from "../client/core/operator.ts";
import { none } from "./format.ts";

export const causes = ["speaker", "cascade", "node", "network", "unknown"] as const;

/** Minutes holds the good listener-minutes, and the bad ones by cause. */
export type Minutes = Record<"good" | (typeof causes)[number], number>;

export const totalOf = (minutes: Minutes): number => causes.reduce((sum, cause) => sum + minutes[cause], minutes.good);

/** goodShare is NaN if there are no minutes. */
export const goodShare = (minutes: Minutes): number => minutes.good / totalOf(minutes);

/** exactPercent formats a share with one decimal. Only a share of 1 becomes 100%. */
export const exactPercent = (share: number): string => (Number.isFinite(share) ? `${Math.min(100 * share, share < 1 - 1e-9 ? 99.9 : 100).toFixed(1)}%` : none);

/** grouped returns the minutes of each region, node or transport that has any, the worst first. "all" makes one group. */
export function grouped(
  nodes: ReadonlyArray<Pick<MeshNode, "id" | "region" | "listening">>,
  by: "region" | "node" | "transport" | "all",
): Array<Minutes & { name: string }> {
  const groups = new Map<string, Minutes & { name: string }>();
  for (const { id, region, listening = [] } of nodes) {
    for (const minutes of listening) {
      const name = { region, node: id, transport: minutes.transport, all: "" }[by];
      const group = groups.get(name) ?? { name, good: 0, speaker: 0, cascade: 0, node: 0, network: 0, unknown: 0 };
      for (const verdict of ["good", ...causes] as const) group[verdict] += minutes[verdict] ?? 0;
      groups.set(name, group);
    }
  }
  return [...groups.values()].filter((group) => totalOf(group) > 0).sort((a, b) => goodShare(a) - goodShare(b));
}
