import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { Saved, Storage } from "../src/client/push/storage.ts";
import type { BrowserSubscription, Subscriber } from "../src/client/push/subscription.ts";
import { subscribe, wantsSubscription } from "../src/client/push/subscription.ts";
import type { Conditions } from "../src/client/push/support.ts";
import { obstacleOf } from "../src/client/push/support.ts";
import { inUse } from "../src/text/catalogue.ts";
import en from "../src/text/messages/en.ts";
import { noticeOf } from "../src/worker/notice.ts";
import { isPage, offlinePage } from "../src/worker/offline.ts";

const words = inUse(en, "en").worker;
const nothing: Saved = { hosts: [], rooms: [] };

test("the most fundamental obstacle is reported", () => {
  const fine: Conditions = { enabled: true, origin: "https://a.example", publicUrl: undefined, secure: true, iosTab: false, permission: "granted" };
  const cases: Array<[Partial<Conditions>, string | null]> = [
    [{}, null],
    [{ publicUrl: "https://A.example:443" }, null],
    [{ permission: "default" }, "ask"],
    [{ permission: "denied" }, "denied"],
    [{ permission: undefined }, "unsupported"],
    [{ permission: undefined, iosTab: true }, "install"],
    [{ permission: undefined, iosTab: true, secure: false }, "unsupported"],
    [{ permission: undefined, iosTab: true, publicUrl: "https://b.example" }, "elsewhere"],
    [{ permission: "denied", publicUrl: "https://b.example", enabled: false }, "disabled"],
  ];
  for (const [change, want] of cases) assert.equal(obstacleOf({ ...fine, ...change }), want, JSON.stringify(change));
});

describe("subscribe", () => {
  /** A browser, a mesh and a record. Like a real browser, it refuses a second subscription. */
  function world() {
    const state = {
      key: "AQID-_8" as string | null,
      saved: nothing,
      registered: [] as unknown[],
      current: null as BrowserSubscription | null,
      made: 0,
      down: false,
    };
    const storage: Storage = { load: async () => state.saved, update: async (change) => (state.saved = change(state.saved)) };
    const subscriber: Subscriber = {
      getSubscription: async () => state.current,
      async subscribe({ applicationServerKey }) {
        assert.equal(state.current, null);
        const endpoint = `https://push.example/${++state.made}`;
        const options = { userVisibleOnly: true, applicationServerKey: applicationServerKey.buffer };
        return (state.current = { endpoint, options, toJSON: () => ({ endpoint }), unsubscribe: async () => ((state.current = null), true) });
      },
    };
    const api = {
      key: async () => state.key,
      async subscribe({ endpoint }: PushSubscriptionJSON) {
        if (state.down) throw new TypeError("offline");
        state.registered.push(endpoint);
        return { ...nothing, subscriptions: 1 };
      },
    };
    return { state, run: () => subscribe(storage, api, subscriber) };
  }

  test("keeps a subscription until it ends or the key changes", async () => {
    const { state, run } = world();
    await run();
    await run();
    state.key = "BAUG";
    await run();
    state.current = null;
    await run();
    assert.deepEqual(
      state.registered,
      [1, 1, 2, 3].map((n) => `https://push.example/${n}`),
    );
    assert.equal(state.saved.endpoint, "https://push.example/3");
  });

  test("records only what the mesh has accepted", async () => {
    const { state, run } = world();
    state.down = true;
    await assert.rejects(run());
    assert.equal(state.saved.endpoint, undefined);
  });

  test("does not subscribe if the mesh sends no notifications", async () => {
    const { state, run } = world();
    state.key = null;
    await run();
    assert.equal(state.made, 0);
  });
});

test("a visit repairs a subscription, but does not restore a deleted one", () => {
  const subscribed = { ...nothing, endpoint: "a" };
  const none = { ...nothing, subscriptions: 0 };
  assert.equal(wantsSubscription(nothing, none, undefined), false, "a stranger");
  assert.equal(wantsSubscription(nothing, { ...none, hosts: ["ada"] }, undefined), true, "a follower on a new device");
  assert.equal(wantsSubscription(subscribed, { ...none, subscriptions: 1 }, "a"), true, "a host");
  assert.equal(wantsSubscription(subscribed, none, undefined), true, "a host whose subscription has expired");
  assert.equal(wantsSubscription(subscribed, none, "a"), false, "a deleted profile");
});

describe("a push message", () => {
  const started = JSON.stringify({ kind: "started", room: "k3v9", title: "<b>Tides</b>", host: "g_ada", hostName: "Ada", tag: "t1" });

  test("names the room and the host, and offers to unfollow only a followed host", () => {
    const want = { title: "<b>Tides</b>", body: "Ada is live now. Tap to listen.", tag: "t1", path: "/r/k3v9", unfollow: "g_ada" };
    assert.deepEqual(noticeOf(started, { ...nothing, hosts: ["g_ada"] }, words), want);
    assert.deepEqual(noticeOf(started, nothing, words), { ...want, unfollow: undefined });
  });

  test("without details has a generic text", () => {
    const notice = noticeOf(`{"kind":"started","room":"k3v9","tag":"t1"}`, { ...nothing, product: "Harbour" }, words);
    assert.deepEqual([notice.title, notice.body, notice.path], ["Harbour", words.started, "/r/k3v9"]);
    assert.equal(noticeOf(`{"kind":"soon"}`, nothing, words).body, words.soon);
  });

  test("is shown whatever it contains, and never leads to another site", () => {
    const damaged = Array.from(started, (_, i) => started.slice(0, i) + started.slice(i + 1));
    for (const payload of ["", "null", "7", `"text"`, "[]", `{"kind":"new","title":7}`, `{"room":"../../v1"}`, `{"room":"/evil.example"}`, ...damaged]) {
      const { title, body, tag, path } = noticeOf(payload, nothing, words);
      assert.ok(title !== "" && body !== "" && tag !== "", payload);
      assert.match(path, /^\/(r\/\w+)?$/, payload);
    }
  });
});

test("the offline page replaces only the app's pages", async () => {
  for (const path of ["/", "/r/k3v9", "/u/g_ada"]) assert.ok(isPage(path), path);
  for (const path of ["/v1/rooms/k3v9/recording.opus", "/v1/sign-in", "/r/k3v9/card.png", "/embed/k3v9", "/console", "/feeds/ada.xml"])
    assert.ok(!isPage(path), path);
  const page = await offlinePage("ar", { ...words, offline: "<b>" }, "nonce").text();
  assert.ok(page.includes(`dir="rtl"`) && !page.includes("<b>"));
});
