// Opens a room, records it, lets two people in, and keeps the recording when the room is over. Node.js 20, no packages:
//   node backend.mjs https://audio.example.org token.key
import { createHash, createPrivateKey, createPublicKey, randomUUID, sign } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";

const [node, keyFile] = process.argv.slice(2);
const key = createPrivateKey(readFileSync(keyFile)); // made by rotunda keygen
const { crv, kty, x } = createPublicKey(key).export({ format: "jwk" });
const kid = createHash("sha256").update(JSON.stringify({ crv, kty, x })).digest("base64url"); // RFC 7638

/** token says who somebody is, and what they may do. */
function token(claims) {
  const now = Math.floor(Date.now() / 1000);
  const part = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
  const text = `${part({ alg: "EdDSA", kid })}.${part({ iss: "rotunda", aud: "rotunda", iat: now, exp: now + 4 * 3600, jti: randomUUID(), ...claims })}`;
  return `${text}.${sign(null, Buffer.from(text), key).toString("base64url")}`;
}

async function call(bearer, method, path, body) {
  const headers = { Authorization: `Bearer ${bearer}`, ...(body && { "Content-Type": "application/json" }) };
  const answer = await fetch(node + path, { method, headers, body: body && JSON.stringify(body) });
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${await answer.text()}`);
  return answer;
}

const { id: room } = await (await call(token({ sub: "backend", scope: "room:create" }), "POST", "/v1/rooms", { title: "Lesson 42", externalId: "lesson-42" })).json();
const manager = token({ sub: "backend", room, scope: "room:manage" });
await call(manager, "POST", `/v1/rooms/${room}/recording`);
// Only speakers who consent are recorded. Grace consented in our app; the page asks anyone else.
await call(token({ sub: "u17", name: "Grace", room }), "PUT", `/v1/rooms/${room}/recording/agreement`);
for (const [sub, name, role] of [["u17", "Grace", "speaker"], ["u18", "Alan", "listener"]]) {
  console.log(`${name}: ${node}/r/${room}#token=${token({ sub, name, room, role })}`);
}

let unread = "";
for await (const bytes of (await call(manager, "GET", `/v1/rooms/${room}/events`)).body.pipeThrough(new TextDecoderStream())) {
  const events = (unread + bytes).split("\n\n");
  unread = events.pop();
  for (const event of events) console.log(/^event: (.*)$/m.exec(event)?.[1] ?? "(still there)");
  if (events.some((event) => /^event: ended$/m.test(event))) break;
}

const recording = await call(manager, "GET", `/v1/rooms/${room}/recording.opus`);
writeFileSync("lesson-42.opus", Buffer.from(await recording.arrayBuffer()));
console.log("lesson-42.opus");
