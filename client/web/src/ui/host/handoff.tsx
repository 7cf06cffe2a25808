import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Summary } from "../../client/core/api.ts";
import { answerHandoff, handOff, handoffStatus, pendingRequest, receivesListeners, requestHandoff } from "../../client/core/handoff.ts";
import { Problem, Said } from "../../client/core/problem.ts";
import type { HandoffRequest, View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/handoff.css";
import { text } from "../../text/text.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useApp, useBusy, useNow } from "../shared/hooks.ts";

/** How often the host's page polls for the other host's answer. */
const pollMs = 1_000;
/** How long the search waits for the next keystroke. */
const searchMs = 250;

interface Asked {
  target: Summary;
  request: HandoffRequest;
}

/** The open request of each session. It outlives the sheet, which the host may close to say goodbye to the listeners. */
const asked = new WeakMap<Session, Asked>();

/** isHandingOff reports whether the session has an open handoff request. */
export function isHandingOff(session: Session): boolean {
  return asked.has(session);
}

/** Handoff lets a host choose a live room, ask its host, and then end their own room and send its listeners there. */
export function Handoff({ session, room, close }: { session: Session; room: string; close: () => void }): JSX.Element {
  const app = useApp();
  const [current, setCurrent] = useState(asked.get(session));
  const [busy, run] = useBusy();
  const body = useRef<HTMLDivElement>(null);
  useEffect(() => {
    if (current) body.current?.focus(); // the button that had the focus is gone
  }, [current?.target]);
  const update = (next: Asked | undefined) => {
    if (next) asked.set(session, next);
    else asked.delete(session);
    setCurrent(next);
  };
  const ask = (target: Summary) => void run(async () => update({ target, request: await requestHandoff(app.api.of(target.id), room).catch(refused) }));
  return (
    <Dialog title={text.handoff.send} close={close}>
      <div class="handoff" ref={body} tabIndex={-1}>
        {current ? <Answer session={session} {...current} update={update} /> : <Targets room={room} busy={busy} choose={ask} />}
      </div>
    </Dialog>
  );
}

/** refused rethrows an error with a message about the other room. */
function refused(error: unknown): never {
  if (!(error instanceof Problem) || ![403, 404, 409].includes(error.status)) throw error;
  throw new Said(error.slug === "full" ? text.handoff.limited : text.handoff.unavailable);
}

/** Targets lists the live rooms that can receive listeners. */
function Targets({ room, busy, choose }: { room: string; busy: boolean; choose: (target: Summary) => void }): JSX.Element {
  const app = useApp();
  const [search, setSearch] = useState("");
  const [rooms, setRooms] = useState<Summary[] | null>(null);
  useEffect(() => {
    let current = true;
    const load = async () => {
      const page = await app.api.rooms({ state: "live", search: search.trim(), limit: 20 });
      if (current) setRooms((page?.rooms ?? []).filter((each) => each.id !== room && receivesListeners(each)));
    };
    const timer = setTimeout(() => void app.attempt(load), search === "" ? 0 : searchMs);
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [search]);
  return (
    <>
      <p class="soft">{text.handoff.choose}</p>
      <label class="field">
        <span>{text.handoff.search}</span>
        <input dir="auto" type="search" maxLength={100} value={search} onInput={(event) => setSearch(event.currentTarget.value)} />
      </label>
      {rooms?.length === 0 && <p role="status">{text.handoff.none}</p>}
      <ul>
        {rooms?.map((target) => (
          <li key={target.id}>
            <button type="button" class="row-button" disabled={busy} onClick={() => choose(target)}>
              <span class="row-words">
                <bdi class="row-name">{target.title}</bdi>
                <bdi class="soft">{text.room.hostedBy({ host: target.hostName ?? "" })}</bdi>
              </span>
            </button>
          </li>
        ))}
      </ul>
    </>
  );
}

/** Answer shows the state of the request. Once the other host has accepted, it offers to end the room. */
function Answer({ session, target, request, update }: Asked & { session: Session; update: (next: Asked | undefined) => void }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const left = secondsLeft(request, useNow(500));
  const status = request.status !== "declined" && left === 0 ? "expired" : request.status;
  const open = status === "pending" || status === "accepted";
  const api = app.api.of(target.id);
  useEffect(() => {
    if (!open) return;
    let current = true;
    const poll = async () => {
      const next = await handoffStatus(api, request.user).catch((error: unknown) =>
        error instanceof Problem && error.final ? { ...request, status: "declined" as const } : request,
      );
      if (current) update({ target, request: { ...next } }); // a new object schedules the next poll
    };
    const timer = setTimeout(() => void poll(), pollMs);
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [request, open]);
  const back = () => {
    if (open) answerHandoff(api, request.user, "decline").catch(() => undefined); // the request expires anyway
    update(undefined);
  };
  return (
    <>
      <p class="handoff-title">
        <bdi>{target.title}</bdi>
      </p>
      <p role="status">{text.handoff[status]({ name: target.hostName ?? "" })}</p>
      {open && (
        <p class="soft" role="timer">
          {text.handoff.left({ n: left })}
        </p>
      )}
      <Footer>
        <button type="button" class="plain" onClick={back}>
          {open ? text.handoff.withdraw : text.handoff.another}
        </button>
        {status === "accepted" && (
          <button type="button" class="danger" disabled={busy} onClick={() => void run(() => handOff(session.api, target.id).catch(refused))}>
            {text.handoff.confirm}
          </button>
        )}
      </Footer>
    </>
  );
}

function secondsLeft({ until }: HandoffRequest, now: number): number {
  return Math.max(0, Math.ceil((Date.parse(until) - now) / 1000));
}

/** IncomingHandoff asks the host to answer another host's request. It is not modal, because the host may be speaking. */
export function IncomingHandoff({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const app = useApp();
  const now = useNow(1_000);
  const [busy, run] = useBusy();
  const request = pendingRequest(view, now);
  const words = request && text.handoff.incoming({ name: request.name, n: request.listeners });
  useEffect(() => {
    if (words) app.say(words);
  }, [words]);
  if (!request) return null;
  const button = (answer: "accept" | "decline" | "block", style: string, label: string) => (
    <button type="button" class={style} disabled={busy} onClick={() => void run(() => answerHandoff(session.api, request.user, answer))}>
      {label}
    </button>
  );
  return (
    <div class="handoff-request" role="group" aria-label={words}>
      <p>{words}</p>
      <p class="soft">
        {request.title && (
          <>
            <bdi>{request.title}</bdi> ·{" "}
          </>
        )}
        <span role="timer">{text.handoff.left({ n: secondsLeft(request, now) })}</span>
      </p>
      <div class="actions centred">
        {button("decline", "plain", text.room.decline)}
        {button("accept", "primary", text.handoff.accept)}
      </div>
      {button("block", "link", text.handoff.block)}
    </div>
  );
}
