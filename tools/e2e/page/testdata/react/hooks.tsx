// Tests the hooks against real nodes. TestReactExample copies this file into the example app, next to the guide's component.
import { memo, StrictMode } from "react";
import { flushSync } from "react-dom";
import { createRoot, hydrateRoot } from "react-dom/client";
import { renderToString } from "react-dom/server";
import type { Options, Room } from "rotunda-client";
import { useLevel, usePoll, useQuestions, useRoom, useRoomEvent, useRoomState } from "rotunda-client/react";
import Guide from "./Guide.tsx";

declare global {
  function testOpen(): string[];
  function testOpened(kind: string): number;
  var testResult: string | undefined;
}

/** Two rooms with the titles First and Second, and the tokens of their host and of another user. */
interface Fixture {
  first: string;
  second: string;
  host: string;
  other: string;
}

interface Props {
  link: string | null;
  options?: Options;
  onEvent?: (type: string) => void;
}

const renders = { title: 0, levels: new Set<number>() };
const mismatches: string[] = [];
let seen: ReturnType<typeof useRoom> & { user?: string | null } = { room: null, error: null };

function Probe({ link, options, onEvent }: Props) {
  const connection = useRoom(link, options);
  const { room } = connection;
  seen = { ...connection, user: useRoomState(room).user };
  if (room && !link?.includes(room.id)) mismatches.push(`room ${room.id} was rendered for ${link}`);
  useRoomEvent(room, "event", ({ type }) => onEvent?.(type));
  return (
    <>
      <Title room={room} />
      <Level room={room} />
      <Audience room={room} />
    </>
  );
}

const Title = memo(({ room }: { room: Room | null }) => {
  renders.title++;
  return <h1>{useRoomState(room, ({ title }) => ({ title })).title}</h1>; // the selector returns a new object every time
});

function Level({ room }: { room: Room | null }) {
  renders.levels.add(useLevel(room));
  return null;
}

let audience: { list: ReturnType<typeof useQuestions>; poll: ReturnType<typeof usePoll> };

function Audience({ room }: { room: Room | null }) {
  audience = { list: useQuestions(room, { order: "top" }), poll: usePoll(room) };
  return null;
}

async function until(what: string, holds: () => boolean): Promise<void> {
  const deadline = performance.now() + 45_000;
  while (!holds()) {
    if (performance.now() > deadline) throw new Error(`timed out: ${what}; open: ${testOpen()}; error: ${seen.error}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

function check(what: string, holds: boolean): void {
  if (!holds) throw new Error(`not true: ${what}`);
}

async function run({ first, second, host, other }: Fixture): Promise<void> {
  const container = document.getElementById("probe")!;
  const element = (props: Props) => (
    <StrictMode>
      <Probe {...props} />
    </StrictMode>
  );
  const shows = (title: string) => until(`the title is "${title}"`, () => container.textContent === title);
  const initial = element({ link: first, options: { token: () => host } });
  container.innerHTML = renderToString(initial);
  check("rendering to a string does not connect", testOpened("room") === 0);
  const root = hydrateRoot(container, initial, { onRecoverableError: (error) => mismatches.push(String(error)) });
  const render = (props: Props) => flushSync(() => root.render(element(props)));
  await shows("First");

  const room = seen.room!;
  const rooms = testOpened("room");
  const calls: string[] = [];
  render({ link: first, options: { token: () => host }, onEvent: () => calls.push("stale") });
  render({ link: first, options: { token: async () => host, saveData: true }, onEvent: (type) => calls.push(type) });
  check("new functions and saveData keep the connection", seen.room === room && testOpened("room") === rooms);

  const titleRenders = renders.title;
  await room.speak();
  await until("the level changes", () => renders.levels.size > 3);
  await until("the listener receives an event", () => calls.length > 0);
  check("only the latest listener is called", !calls.includes("stale"));
  check("other state and the level do not render the title", renders.title === titleRenders);

  await room.api.edit({ policy: { questions: "automatic" } });
  const { id } = await room.questions.ask("Why?");
  await room.questions.vote(id);
  await room.questions.show(id);
  await until("the question is listed and shown", () => audience.list.questions[0]?.votes === 1 && room.state.question?.text === "Why?");
  await room.questions.openPoll({ text: "Which?", options: ["East", "West"] });
  await until("the poll is open", () => audience.poll.poll !== null);
  await audience.poll.vote(1);
  await until("the vote counts", () => audience.poll.choice === 1 && audience.poll.poll?.counts?.join() === "0,1");

  render({ link: second, options: { token: host } });
  await shows("Second");
  check("another room has no questions and no vote", audience.list.questions.length === 0 && audience.poll.choice === null);
  await until("only the second room is open", () => testOpen().sort().join() === "feed,room");

  const hostId = seen.user;
  render({ link: second, options: { token: other } });
  await until("a new token changes the user", () => !!hostId && !!seen.user && seen.user !== hostId);

  render({ link: "https://audio.example.org/no-room" });
  await until("an invalid link is an error", () => seen.error !== null && seen.room === null);
  render({ link: second, options: { token: "not a token" } });
  await until("a malformed token is an error", () => /token/i.test(seen.error?.message ?? ""));
  render({ link: null });
  await until("no link closes the room", () => seen.error === null && seen.room === null && testOpen().length === 0);

  render({ link: first, options: { name: "Eve" } });
  await shows("First");
  const listening = seen.room!.listen().catch(() => {});
  root.unmount();
  await listening;
  await until("unmounting during listen() leaves nothing open", () => testOpen().length === 0);
  check(`no render was inconsistent: ${mismatches}`, mismatches.length === 0);
}

Object.assign(window, {
  testHooks: (fixture: Fixture) => run(fixture).then(() => (window.testResult = "ok"), (error: unknown) => (window.testResult = String(error))),
  testGuide: () =>
    createRoot(document.getElementById("guide")!).render(
      <StrictMode>
        <Guide />
      </StrictMode>,
    ),
});
