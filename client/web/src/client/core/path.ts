/** Path describes how a WebRTC connection reaches its node. Fields are missing until the browser reports them. */
export interface Path {
  rtt?: number; // ms
  transport?: "UDP" | "TCP" | "TURN";
}

type Stats = Record<string, unknown>;

/** pathOf reads the path from a connection's statistics. Firefox marks the selected candidate pair; other browsers name it on the transport. */
export function pathOf(report: Iterable<[string, Stats]>): Path {
  const byId = new Map<unknown, Stats>(report);
  const all = [...byId.values()];
  const pair = all.map((stats) => byId.get(stats["selectedCandidatePairId"])).find(Boolean) ?? all.find((stats) => stats["selected"] === true);
  const local = byId.get(pair?.["localCandidateId"]);
  const seconds = pair?.["currentRoundTripTime"];
  const relayed = local?.["candidateType"] === "relay" || local?.["relayProtocol"] !== undefined;
  return {
    ...(typeof seconds === "number" && { rtt: 1000 * seconds }),
    ...(local && { transport: relayed ? "TURN" : local["protocol"] === "tcp" ? "TCP" : "UDP" }),
  };
}
