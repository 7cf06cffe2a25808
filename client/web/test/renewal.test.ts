import assert from "node:assert/strict";
import { afterEach, describe, mock, test } from "node:test";
import { transferLinkOf, transferOf } from "../src/client/core/account.ts";
import { Identities } from "../src/client/room/identity.ts";
import { renewGuest, renewing } from "../src/client/room/renewal.ts";
import { readStored, store } from "../src/client/room/storage.ts";

const part = (value: unknown) => Buffer.from(JSON.stringify(value)).toString("base64url");
const tokenOf = (sub: string, exp: number) => `${part({})}.${part({ sub, exp })}.x`;
const now = 1_000_000;
const [old, valid, fresh] = [tokenOf("g_ada", 10), tokenOf("g_ada", 5_000), tokenOf("g_ada", 9_000)];

/** request sends one request with a token to a node that accepts only the fresh one. A renewal yields the token next. */
async function request(token: string, next: string | undefined): Promise<{ status: number; sent: string[]; renewals: number }> {
  const sent: string[] = [];
  mock.method(globalThis, "fetch", async (_: string, init: RequestInit) => {
    sent.push(new Headers(init.headers).get("Authorization")?.slice(7) ?? "");
    return new Response(null, { status: sent.at(-1) === fresh ? 200 : 401 });
  });
  let renewals = 0;
  const send = renewing(
    () => (renewals ? next : token),
    { now },
    async () => void renewals++,
  );
  const { status } = await send("http://n/v1/profile", { headers: { Authorization: `Bearer ${token}` } });
  return { status, sent, renewals };
}

describe("a guest's token", () => {
  afterEach(() => mock.restoreAll());

  test("is renewed before use if it has expired", async () => assert.deepEqual(await request(old, fresh), { status: 200, sent: [fresh], renewals: 1 }));
  test("is renewed after a node has rejected it", async () =>
    assert.deepEqual(await request(valid, fresh), { status: 200, sent: [valid, fresh], renewals: 1 }));
  test("is left alone while it works", async () => assert.deepEqual(await request(fresh, fresh), { status: 200, sent: [fresh], renewals: 0 }));
  test("is not retried if the renewal failed", async () => assert.deepEqual(await request(valid, valid), { status: 401, sent: [valid], renewals: 1 }));
  test("is omitted if the guest is gone", async () => assert.deepEqual((await request(old, undefined)).sent, [""]));
  test("does not replace an account's token", async () => assert.equal((await request(tokenOf("ada", 10), fresh)).renewals, 0));

  test("stays in storage after it has expired, unlike an account's", () => {
    const identities = new Identities();
    identities.accept(null, old);
    assert.equal(identities.load(null, now)?.token, old);
    identities.accept(null, tokenOf("ada", 10));
    assert.equal(identities.load(null, now), undefined);
  });

  test("is not given up because a node is unavailable", async () => {
    mock.method(globalThis, "fetch", async () => Response.json({}, { status: 503 }));
    await assert.rejects(renewGuest("Ada"));
  });

  test("distinguishes a sign-out from an unknown browser", async () => {
    const bodies = [{ signedOut: true }, {}];
    mock.method(globalThis, "fetch", async () => Response.json(bodies.shift()));
    assert.equal(await renewGuest("Ada"), null);
    assert.equal(await renewGuest("Ada"), undefined);
  });
});

test("all stored values go with their user, except the settings of the device", () => {
  const identities = new Identities();
  const personal = ["rotunda.invitation.p1", "rotunda.link.p1", "rotunda.identity.p1", "rotunda.recovery.g_ada", "rotunda.added-later"];
  const left = () => [...personal, "rotunda.invitation.open", "rotunda.language"].filter((key) => readStored(key) !== null);
  const ada = { user: "g_ada", name: "Ada", token: valid };
  const fill = () => {
    identities.signOut();
    for (const key of [...personal, "rotunda.invitation.open", "rotunda.language"]) store(key, "1");
    identities.keep(ada);
    identities.drop(null); // her token has expired
    identities.keep(ada);
    assert.equal(left().length, personal.length + 2);
  };
  fill();
  identities.keep({ ...ada, user: "g_bob" }, "open");
  assert.deepEqual(left(), ["rotunda.invitation.open", "rotunda.language"]);
  fill();
  identities.drop(null);
  identities.accept(null, tokenOf("h_cyd", 10));
  assert.deepEqual(left(), ["rotunda.language"]);
  fill();
  identities.signOut();
  assert.deepEqual([left(), identities.owner], [["rotunda.language"], ""]);
});

test("a transfer link survives a chat app's punctuation", () => {
  assert.equal(transferOf(new URL(`${transferLinkOf("https://n", valid)}).`).hash), valid);
  for (const hash of ["", "#", "#a.b", "#<script>"]) assert.equal(transferOf(hash), "");
});
