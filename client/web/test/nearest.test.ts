import assert from "node:assert/strict";
import { describe, test } from "node:test";
import vectors from "../../nearest/testdata/vectors.json";
import type { Probe } from "../src/client/core/nearest.ts";
import { Policy, Search, timeoutMs } from "../src/client/core/nearest.ts";
import { pathOf } from "../src/client/core/path.ts";

describe("the search, with the same vectors as Go:", () => {
  for (const vector of vectors.search) {
    test(vector.name, () => {
      const scripts = new Map(vector.nodes.map(({ base, times }) => [base, [...times]]));
      const search = new Search(vector.nodes[0]!, vector.nodes, vector.hint);
      const running: { probe: Probe; times: number[]; ends: number }[] = [];
      const started: string[] = [];
      for (let now = 0; ; ) {
        for (const probe of search.next()) {
          const script = scripts.get(probe.base)!;
          const run = { probe, times: [] as number[], ends: now };
          while (run.times.length < probe.requests) {
            const time = script.length > 1 ? script.shift()! : script[0]!;
            run.ends += time < 0 ? timeoutMs : time;
            if (time < 0) break;
            run.times.push(time);
          }
          running.push(run);
          started.push(`${probe.base}×${probe.requests}`);
        }
        const ended = running.sort((a, b) => a.ends - b.ends).shift();
        if (!ended) break;
        search.observe(ended.probe, ended.times);
        now = ended.ends;
      }
      const result = search.result(vector.margin);
      assert.deepEqual({ ...result, node: result.node.base }, vector.want);
      assert.equal(started.join(" "), vector.probes);
    });
  }
});

describe("the policy, with the same vectors as Go:", () => {
  for (const vector of vectors.policy) {
    test(vector.name, () => {
      const policy = new Policy();
      for (const step of vector.steps as { at: number; do: string; rtt?: number; due: number; margin: number; avoids?: boolean }[]) {
        const { at, rtt = 0, due, margin, avoids = false } = step;
        if (step.do === "measured") policy.measured(at, rtt);
        else if (step.do === "network") policy.networkChanged(at);
        else if (step.do === "avoid") policy.avoid(at, "a");
        else policy.searched(at, { rtt, move: step.do === "moved", unsure: step.do === "unsure" });
        assert.deepEqual({ due: policy.due, margin: policy.margin(at), avoids: !policy.allows(at, "a") }, { due, margin, avoids }, JSON.stringify(step));
      }
    });
  }
});

test("the path of a connection is read from the statistics of Chromium and of Firefox", () => {
  const pair = { localCandidateId: "l", currentRoundTripTime: 0.025 };
  assert.deepEqual(pathOf(Object.entries({ t: { selectedCandidatePairId: "p" }, p: pair, l: { protocol: "tcp", candidateType: "prflx" } })), { rtt: 25, transport: "TCP" });
  assert.deepEqual(pathOf(Object.entries({ p: { ...pair, selected: true }, l: { protocol: "udp", candidateType: "relay" } })), { rtt: 25, transport: "TURN" });
  assert.deepEqual(pathOf([]), {});
});
