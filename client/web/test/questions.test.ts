import assert from "node:assert/strict";
import { test } from "node:test";
import { Problem } from "../src/client/core/problem.ts";
import type { QuestionState } from "../src/client/core/questions.ts";
import { QuestionClient } from "../src/client/room/questions.ts";

const settle = () => new Promise((resolve) => setImmediate(resolve));

test("a vote is sent again until a node answers, but not after a refusal", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const failures = [new TypeError("Failed to fetch"), new Problem(504, "", "outcome-unknown"), null, new Problem(409, "", "poll-closed")];
  const paths: string[] = [];
  const send = async <T>(_method: string, path: string, _body?: unknown): Promise<T> => {
    paths.push(path);
    const failure = failures.shift();
    if (failure) throw failure;
    return { choice: 1 } as T;
  };
  const client = new QuestionClient({ api: { send, read: () => assert.fail("no list is watched") }, pass: "p" });
  const vote = client.voteInPoll(3, 1);
  for (let i = 0; i < 2; i++) await settle().then(() => t.mock.timers.tick(1_000));
  assert.equal((await vote).choice, 1);
  await assert.rejects(client.voteInPoll(3, 0), { slug: "poll-closed" });
  assert.deepEqual(paths, Array<string>(4).fill("/polls/3/vote?pass=p"));
});

test("a watched list is revalidated, and a response from before a write is dropped", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const reads: { path: string; etag: string | undefined; respond: (response: Response) => void }[] = [];
  const read = (path: string, etag?: string) => new Promise<Response>((respond) => reads.push({ path, etag, respond }));
  const client = new QuestionClient({ api: { send: async <T>() => undefined as T, read }, pass: "" });
  const respond = (approved: number | null) => {
    const headers = { ETag: `"q${approved}"` };
    reads
      .at(-1)!
      .respond(approved === null ? new Response(null, { status: 304 }) : Response.json({ questions: [], own: [], counts: { approved } }, { headers }));
    return settle();
  };
  const states: QuestionState[] = [];
  const stop = client.watch((state) => states.push(state), { order: "top", search: "" });
  await respond(1);
  t.mock.timers.tick(4_000);
  await settle().then(() => respond(null));
  t.mock.timers.tick(4_000);
  await settle().then(() => client.remove("a"));
  await respond(2);
  await respond(3);
  stop();
  assert.deepEqual(
    states.map(({ counts }) => counts.approved),
    [1, 3],
  );
  assert.deepEqual(
    reads.map(({ path, etag }) => `${path} ${etag}`),
    ["", '"q1"', '"q1"', ""].map((etag) => `/questions?order=top ${etag}`),
  );
});
