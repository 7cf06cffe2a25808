import type { Api, Edge } from "../core/api.ts";
import { Problem } from "../core/problem.ts";
import { EventParser } from "../core/sse.ts";
import type { Change, View, Waiting } from "../core/view.ts";
import { asView, follow } from "../core/view.ts";
import type { Presence } from "../core/presence.ts";
import { presenceOf } from "../core/presence.ts";
import type { Attempt } from "./reconnector.ts";
import { budgetStream } from "./stream-budget.ts";

/** The node sends a comment every 15 seconds; after two that did not come the connection is dead, whatever TCP thinks. */
const silenceMs = 35_000;
/** How many feeds of a browser stay open at a node with HTTP/1.1. Further ones reconnect every few seconds. */
const feedsMax = 4;

/** feed makes the attempt that follows a room: a snapshot first, then every change. It resumes after the last change it saw. */
export function feed(options: {
  api: Api;
  room: string;
  /** Whom the node tells: some of a room is for one person only, and who is known is on the list of who is there. */
  reader?: () => string | undefined;
  show: (view: View, change: Change | null) => void;
  /** The node is being emptied and names others, the best first. */
  move: (bases: string[]) => void;
  /** The node stops. It may start again. */
  leaving?: () => void;
  /** The room is locked, and this lets the reader in again at another node. */
  stay?: (pass: string) => void;
  /** No node takes the reader's token: after this the reader is somebody else, or nobody. */
  unknown?: (error: Problem) => Promise<void>;
  /** The reader's token is about to run out, and this one takes its place. */
  renewed?: (token: string) => void;
  /** Who is there and what they show: it comes a few times a second, and is in no log. */
  presence?: (presence: Presence) => void;
}): Attempt {
  let view: View | null = null;
  let lastId = "";
  let reader: string | undefined; // of the view
  let people: object = {}; // as the node has told of them
  let why: Change | null = null; // what the next snapshot shows was done to the reader without the log

  const take = (type: string, data: string) => {
    if (type === "snapshot") {
      view = asView(JSON.parse(data));
      options.show(view, why);
      why = null;
      return;
    }
    if (type === "reason") {
      why = JSON.parse(data) as Change;
      return;
    }
    if (type === "move") {
      const { edges } = JSON.parse(data) as { edges?: Edge[] };
      options.move((edges ?? []).map((edge) => edge.url));
      return;
    }
    if (type === "leaving") {
      options.leaving?.();
      return;
    }
    if (type === "stay") {
      options.stay?.((JSON.parse(data) as { pass: string }).pass);
      return;
    }
    if (type === "token") {
      options.renewed?.((JSON.parse(data) as { token: string }).token);
      return;
    }
    if (type === "presence" || type === "presence_change") {
      people = { ...(type === "presence" ? {} : people), ...(JSON.parse(data) as object) };
      options.presence?.(presenceOf(people));
      return;
    }
    if (type === "queue") {
      if (!view) return;
      const { place, ...queue } = JSON.parse(data) as Waiting & { place?: number };
      view = { ...view, queue, ...(place !== undefined && { place }) };
      options.show(view, null);
      return;
    }
    if (!view) return; // nothing to change: the node resumed a view that this page no longer has
    const change = JSON.parse(data) as Change;
    if (typeof change.seq !== "number") return; // ephemeral: it carries no place in the log
    const next = follow(view, change);
    if (next === view) return;
    view = next;
    options.show(view, change);
  };

  return async (opened, signal) => {
    const silence = new AbortController();
    let watchdog = setTimeout(() => silence.abort(), silenceMs);
    const end = () => silence.abort();
    signal.addEventListener("abort", end, { once: true });
    try {
      const me = options.reader?.();
      if (me !== reader) lastId = ""; // another person's view begins with a snapshot
      reader = me;
      const open = () => options.api.events(options.room, view ? lastId : "", silence.signal);
      const response = await open().catch(async (error: unknown) => {
        if (error instanceof Problem && error.full) {
          // Without a place at the feed the room is looked at now and then: who sees it can come in and hear it.
          view = null;
          options.show(await options.api.room(options.room), null);
        }
        if (me === undefined || !options.unknown || !(error instanceof Problem) || error.status !== 401) throw error;
        await options.unknown(error);
        reader = options.reader?.();
        lastId = "";
        return open(); // the room is everybody's to see, and the field for a name comes with it
      });
      void budgetStream(response, "feed", feedsMax, silence.signal, end);
      const bytes = response.body!.getReader();
      const decoder = new TextDecoder();
      const parser = new EventParser();
      parser.lastId = lastId;
      people = {}; // the first presence event is complete
      opened();
      for (;;) {
        const { done, value } = await bytes.read();
        if (done) return;
        clearTimeout(watchdog);
        watchdog = setTimeout(() => silence.abort(), silenceMs);
        for (const event of parser.push(decoder.decode(value, { stream: true }))) {
          lastId = event.id;
          if (event.type !== "token" || options.api.trusts(response)) take(event.type, event.data);
        }
      }
    } finally {
      clearTimeout(watchdog);
      signal.removeEventListener("abort", end);
      silence.abort();
    }
  };
}
