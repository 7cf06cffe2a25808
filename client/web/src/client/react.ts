"use client";
// React hooks for the public client, published as rotunda-client/react. The hooks use only the client's public API, and
// touch the browser only in effects, so they also render on a server.
import { useCallback, useEffect, useInsertionEffect, useMemo, useRef, useState, useSyncExternalStore } from "react";
import type { CaptionOptions, CaptionState, Device, Options, Poll, QuestionOptions, QuestionState, Room, RoomEvents, RoomState } from "./client.ts";
import { connect } from "./client.ts";

/** RoomConnection is the result of useRoom. */
export interface RoomConnection {
  /** The room. It is null on a server, during the first render for a link, without a link, and if the link is invalid. */
  room: Room | null;
  /** Why the room could not be loaded, for example because the link or the token is invalid. Otherwise it is null. */
  error: Error | null;
}

/** AudioDevices is the result of useDevices. */
export interface AudioDevices {
  microphones: readonly Device[];
  /** The list is empty in browsers that cannot choose an output. */
  outputs: readonly Device[];
}

/** PollState is the result of usePoll. */
export interface PollState {
  /** The poll that the host shows, or null. */
  poll: Poll | null;
  /** The index of the option that the user chose, or null. */
  choice: number | null;
  /** vote chooses an option by its index. It rejects if the node refuses. */
  vote(option: number): Promise<void>;
}

const disconnected: RoomConnection = { room: null, error: null };
const noCaptions: CaptionState = { status: "idle", language: "", lines: [] };
const noQuestions: QuestionState = { status: "loading", questions: [], own: [], counts: { pending: 0, approved: 0, answered: 0 }, nextCursor: "" };
const noDevices: AudioDevices = { microphones: [], outputs: [] };

/** The state that useRoomState reports while there is no room. */
const initialState: RoomState = {
  phase: "preview",
  gone: null,
  title: "",
  people: [],
  channels: [],
  language: "",
  interprets: "",
  listeners: 0,
  position: 0,
  reactions: {},
  asking: [],
  bots: [],
  question: null,
  poll: null,
  user: null,
  role: "listener",
  muted: true,
  live: false,
  voice: "off",
  unsent: 0,
  needsTap: false,
  delayed: false,
  behind: 0,
  hearing: null,
  quality: "unknown",
  microphone: "",
  microphoneStatus: "off",
  output: "",
  node: null,
  region: null,
  room: null,
};

/**
 * useRoom connects to a room while the component is mounted. It does not connect if link is null or undefined.
 *
 * It closes the room and connects again when the link or an option's value changes. However, saveData and language
 * apply to the open connection, and a token function may change on every render, in which case the latest is called.
 */
export function useRoom(link: string | URL | null | undefined, options: Options = {}): RoomConnection {
  const href = link?.toString();
  // An undefined option counts as absent. For example, it does not override a token in the link.
  const defined: Options = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
  const key = connectionKey(href, defined);
  const latest = useLatest({ key, href, options: defined });
  const [current, setCurrent] = useState<{ key: string; connection: RoomConnection }>();

  useEffect(() => {
    const { href, options } = latest.current;
    if (!href) return;
    const report = (room: Room | null, error: Error | null) => setCurrent({ key, connection: { room, error } });
    const { token } = options;
    // The token function of a later link is never called, because its token is meant for another room or server.
    const latestToken = (first: () => string | Promise<string>) => () => {
      const now = latest.current;
      return now.key === key && typeof now.options.token === "function" ? now.options.token() : first();
    };
    let room: Room;
    try {
      room = connect(href, typeof token === "function" ? { ...options, token: latestToken(token) } : options);
    } catch (error) {
      report(null, error instanceof Error ? error : new Error(String(error)));
      return () => setCurrent(undefined);
    }
    report(room, null);
    const unwatch = watchLoading(room, (error) => report(room, error));
    return () => {
      unwatch();
      room.close();
      setCurrent(undefined);
    };
  }, [key, latest]);

  // The render that has a new link must not return the room of the previous one.
  const connection = current?.key === key ? current.connection : disconnected;
  const { room } = connection;
  const { saveData = false, language } = options;
  useEffect(() => room?.setSaveData(saveData), [room, saveData]);
  useEffect(() => {
    if (language !== undefined) room?.setLanguage(language);
  }, [room, language]);
  return connection;
}

/**
 * useRoomState returns the room's state, or the part of it that select returns, and renders the component again when
 * that changes. Arrays and plain objects are compared shallowly. Without a room, the state is that of an empty room.
 */
export function useRoomState(room: Room | null): RoomState;
export function useRoomState<Selected>(room: Room | null, select: (state: RoomState) => Selected): Selected;
export function useRoomState(room: Room | null, select: (state: RoomState) => unknown = identity): unknown {
  const previous = useRef<unknown>(undefined);
  // React requires the same result for the same state, even if select builds a new object on every call.
  const read = useMemo(() => {
    let cached: { state: RoomState; selected: unknown } | undefined;
    return (state: RoomState) => {
      if (cached?.state !== state) {
        const selected = select(state);
        cached = { state, selected: shallowEqual(previous.current, selected) ? previous.current : selected };
      }
      return cached.selected;
    };
  }, [select]);
  const selected = useSyncExternalStore(
    room?.subscribe ?? subscribeToNothing,
    () => read(room?.state ?? initialState),
    () => read(initialState),
  );
  useInsertionEffect(() => {
    previous.current = selected;
  }, [selected]);
  return selected;
}

/** useRoomEvent calls listener for each event of a type while the component is mounted. listener may change on every render. */
export function useRoomEvent<Type extends keyof RoomEvents>(room: Room | null, type: Type, listener: (value: RoomEvents[Type]) => void): void {
  const latest = useLatest(listener);
  useEffect(() => room?.on(type, (value) => latest.current(value)), [room, type, latest]);
}

/**
 * useLevel returns the level of the user's microphone, from 0 to 1. It renders the component up to 20 times a second,
 * so call it in a small component of its own.
 */
export function useLevel(room: Room | null): number {
  const subscribe = useCallback((notify: () => void) => room?.on("level", notify) ?? noop, [room]);
  return useSyncExternalStore(
    subscribe,
    () => room?.microphoneLevel ?? 0,
    () => 0,
  );
}

/**
 * useDevices returns the audio devices. It updates them when a device is added or removed, and when the microphone
 * opens, because browsers hide the devices until the user allows microphone access.
 */
export function useDevices(room: Room | null): AudioDevices {
  const [devices, setDevices] = useState(noDevices);
  useEffect(() => {
    if (!room) return;
    let request = 0; // only the latest request updates the lists
    const update = async () => {
      const mine = ++request;
      const [microphones, outputs] = await Promise.all([room.microphones(), room.outputs()]).catch(() => [[], []]);
      if (mine === request) setDevices({ microphones, outputs });
    };
    void update();
    const off = room.on("devices", update);
    return () => {
      request++;
      off();
    };
  }, [room]);
  return room ? devices : noDevices;
}

/**
 * useCaptions returns the room's captions, and reads them while the component is mounted. If room is null, it reads
 * nothing. The options may be a new object on every render.
 */
export function useCaptions(room: Room | null, options: CaptionOptions = {}): CaptionState {
  const key = JSON.stringify(options.languages);
  const latest = useLatest(options);
  const [state, setState] = useState(noCaptions);
  useEffect(() => {
    const stop = room?.captions(setState, latest.current);
    return () => {
      stop?.();
      setState(noCaptions);
    };
  }, [room, key, latest]);
  return room ? state : noCaptions;
}

/** useQuestions returns a list of the room's written questions, and keeps it up to date while the component is mounted. */
export function useQuestions(room: Room | null, options: QuestionOptions = {}): QuestionState {
  const key = JSON.stringify(options);
  const latest = useLatest(options);
  const [state, setState] = useState(noQuestions);
  useEffect(() => {
    const stop = room?.questions.watch(setState, latest.current);
    return () => {
      stop?.();
      setState(noQuestions);
    };
  }, [room, key, latest]);
  return room ? state : noQuestions;
}

/** usePoll returns the current poll and the user's vote in it, which survives a reload. */
export function usePoll(room: Room | null): PollState {
  const poll = useRoomState(room, (state) => state.poll);
  const user = useRoomState(room, (state) => state.user);
  const [known, setKnown] = useState<{ room: Room; id: number; user: string | null; choice: number }>();
  const id = poll?.id;
  const keep = useCallback((from: Room, { id, choice }: Poll) => {
    if (choice !== undefined) setKnown({ room: from, id, user: from.state.user, choice });
  }, []);
  useEffect(() => {
    if (room && id !== undefined && user !== null && room.state.poll?.votes) room.questions.poll(id).then((own) => keep(room, own), noop);
  }, [room, id, user, keep]);
  const vote = useCallback(
    async (option: number) => {
      if (room && id !== undefined) keep(room, await room.questions.voteInPoll(id, option));
    },
    [room, id, keep],
  );
  return { poll, choice: known && known.room === room && known.id === id && known.user === user ? known.choice : null, vote };
}

/** connectionKey returns a string that changes whenever a new connection is needed. */
function connectionKey(href: string | undefined, options: Options): string {
  const entries = Object.entries(options).filter(([name]) => name !== "saveData" && name !== "language");
  return JSON.stringify([href, entries.map(([name, value]) => [name, typeof value === "function" || value]).sort()]);
}

/** watchLoading reports the errors that occur before the room's state has loaded, and then null if it loads after all. */
function watchLoading(room: Room, report: (error: Error | null) => void): () => void {
  let failed = false;
  const offError = room.on("error", (error) => {
    failed = true;
    report(error);
  });
  const offState = room.subscribe(() => {
    if (room.state.room === null) return;
    stop();
    if (failed) report(null);
  });
  const stop = () => {
    offError();
    offState();
  };
  return stop;
}

/** useLatest returns a ref to the value of the last committed render. It is updated before any other effect runs. */
function useLatest<Value>(value: Value): { readonly current: Value } {
  const ref = useRef(value);
  useInsertionEffect(() => {
    ref.current = value;
  });
  return ref;
}

function shallowEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, i) => Object.is(item, b[i]));
  if (!isPlainObject(a) || !isPlainObject(b)) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => Object.hasOwn(b, key) && Object.is(a[key], b[key]));
}

function isPlainObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

function identity(state: RoomState): RoomState {
  return state;
}

function subscribeToNothing(): () => void {
  return noop;
}

function noop(): void {}
