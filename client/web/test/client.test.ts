import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import path from "node:path";
import test from "node:test";
import { connect } from "../src/client/client.ts";

const web = process.cwd();

/** Maps the client's types to their OpenAPI schemas. */
const described: Record<string, string> = {
  View: "Room",
  Participant: "Participant",
  SpeakRequest: "SpeakRequest",
  Removal: "Removal",
  Waiting: "Wait",
  Rotation: "ViewRotation",
  Pin: "ViewPin",
  Warning: "ViewWarning",
  Decision: "Decision",
  Present: "RosterEntry",
  Recorded: "RecordingBody",
};

test("the client's room types match the OpenAPI schemas", async () => {
  const types = await readFile(path.join(web, "dist/client/v1.d.ts"), "utf8");
  const api = JSON.parse(await readFile(path.join(web, "../../docs/reference/openapi.json"), "utf8")) as {
    components: { schemas: Record<string, { properties: object; required?: string[] }> };
  };
  for (const [name, schema] of Object.entries(described)) {
    const body = new RegExp(`^export interface ${name} \\{\\n([\\s\\S]*?)^\\}`, "m").exec(types)?.[1] ?? "";
    const fields = [...body.matchAll(/^ {4}(\w+)\??:/gm)].map(([, field]) => field ?? "");
    assert.notEqual(fields.length, 0, `${name} has fields`);
    const known = Object.keys(api.components.schemas[schema]?.properties ?? {});
    assert.deepEqual(
      fields.filter((field) => !known.includes(field)),
      [],
      `fields of ${name} that ${schema} does not have`,
    );
  }
});

test("the client's types let programs call any route of a room", async () => {
  const types = await readFile(path.join(web, "dist/client/v1.d.ts"), "utf8");
  assert.match(types, /^ +send: <T>\(\.\.\.call: RoomCall\) => Promise<T>;$/m);
  assert.match(types, /^ +read: \(path: RoomPath, etag\?: string\) => Promise<Response>;$/m);
  assert.match(types, /type RoomCall = \[method: string, path: string, body\?: unknown\];/);
});

test("connect explains an invalid link or token", () => {
  Object.assign(globalThis, { location: { href: "https://blog.example.org/" } });
  assert.throws(() => connect("https://audio.example.org/"), /is not a room's link/);
  assert.throws(() => connect("https://audio.example.org/r/k3v9", { token: "nonsense" }), /claim sub names the user/);
});
