import type { ComponentChildren, JSX } from "preact";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import type { Phase } from "../../client/core/line.ts";
import { crowded } from "../../client/core/line.ts";
import type { News } from "../../client/core/news.ts";
import { nobody } from "../../client/core/presence.ts";
import { isPrivate, linkOf } from "../../client/core/place.ts";
import type { Ban } from "../../client/core/problem.ts";
import { Problem } from "../../client/core/problem.ts";
import type { View } from "../../client/core/view.ts";
import { asking, moderates, onStage, pins, place } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { attachMediaSession, attachWakeLock } from "../../client/room/system-controls.ts";
import { contactOf, explainBan } from "../../text/explain.ts";
import { tell } from "../../text/tell.ts";
import { list, text, when } from "../../text/text.ts";
import { About } from "../shared/about.tsx";
import { Crowd } from "./crowd.tsx";
import { Captions, Dock } from "./dock.tsx";
import { Ended, Successor, Voice } from "../replay/ended.tsx";
import { Farewell } from "../shared/farewell.tsx";
import { prefetching, useApp, useBack, useLater, useMedia, useNow, useStore, useTitle } from "../shared/hooks.ts";
import { HostLink, useHostPage } from "../shared/host-link.tsx";
import { Back, More, Pencil, Share } from "../shared/icons.tsx";
import { actsFor, useOwnShows } from "../shared/own-shows.ts";
import { lastingRole } from "../shared/ownership.ts";
import type { Sheets } from "./menu.tsx";
import { guardMicrophone } from "./microphone-guard.ts";
import type { Chosen, Sheet, StatusProps } from "./sheets.ts";
import { Pins } from "./pins.tsx";
import { Stage } from "./stage.tsx";
import { Waiting } from "../shared/wait.tsx";
import { Status } from "./status.tsx";

/** What is seen anyway: it is said to those who do not see it, and no note covers the room for it. */
const quiet: ReadonlySet<News["is"]> = new Set(["on-stage", "off-stage", "retitled", "your-turn-ends", "locked", "unlocked", "recorded", "unrecorded", "mic-away"]);

/** These events change the dock, so they need a note only while a dialog covers it. */
const shownInDock: ReadonlySet<News["is"]> = new Set(["you-on-stage", "you-invited", "mic-taken"]);

/** A notice replaces the earlier one with the same subject. */
const subjects: Partial<Record<News["is"], string>> = {
  "you-role": "role", "you-on-stage": "role", "you-off-stage": "role", "you-invited": "role", "you-denied": "role",
  locked: "lock", unlocked: "lock", recorded: "recording", unrecorded: "recording", retitled: "title",
};

/** How often the page of a banned user asks whether the ban has been lifted. */
const banCheckMs = 3_000;

/** Room is one room, from the first look to the last word. */
export function Room({ room }: { room: string }): JSX.Element {
  const app = useApp();
  const { identity, door } = useStore(app.state); // who this person is decides what is shown
  const [sheet, setSheet] = useState<Sheet | null>(null);
  const [column, setColumn] = useState(false); // the questions stand beside the room, and stay while sheets come and go
  const wide = useMedia("(min-width: 1100px)");
  const open = (next: Sheet | null) => {
    const beside = wide && next?.is === "questions";
    if (beside) setColumn(sheet !== null || !column);
    setSheet(beside ? null : next);
  };
  const session = useMemo(() => guardMicrophone(app.background.of(room) ?? app.enter(room)), [room]);
  const told = useRef(new Map<string, string>());
  useEffect(
    () =>
      app.background.show(room, session, (news) => {
        const words = tell(news);
        const subject = subjects[news.is];
        if (subject) {
          if (told.current.has(subject)) app.unsay(told.current.get(subject)!);
          told.current.set(subject, words);
        }
        if (news.is === "you-role" && news.role === "host") return setSheet({ is: "host" });
        const inDock = shownInDock.has(news.is) && !document.querySelector("dialog[open]");
        const inQueue = news.is === "raised" || news.is === "pin-proposed";
        if (quiet.has(news.is) || (session.shown.value.joined && (inDock || inQueue))) app.say(words);
        else app.note(words);
      }),
    [session],
  );

  const { view, gone, goneReason, meshBan, kept, feed } = useStore(session.shown);
  useEffect(() => {
    if (app.nobody && session.shown.value.joined && !session.shown.value.cached) session.leave(); // the field for a name is at the door
  }, [identity]);
  useTitle(view ? `${view.recording?.title ?? view.title} · ${text.product}` : text.product);
  const settled = session.phase === "live" || gone !== null || (view !== null && view.state !== "live");
  useEffect(() => {
    if (settled) prefetching.set({ on: true });
  }, [settled]);
  useOwnShows(view?.show && view.state);
  useEnterCreated(session, view);
  useLiftedBan(room, gone === "banned");
  useAnnouncedPhase(session);
  useProfiles(session);
  useLockScreen(session, room);
  useEffect(() => attachWakeLock(session), [session]);

  if (gone === "unknown" && isPrivate(room)) return <NoAccess room={room} />;
  if (gone === "unknown") return <Farewell title={text.gone.unknown} lead={`${text.gone.unknownLead} ${text.refused.link({ room })}`} />;
  if (gone === "erased") return <Farewell title={text.gone.erased} lead={`${text.gone.erasedLead} ${text.report.remains}`} below={<Successor room={room} />} />;
  // A banned user may be unable to read the room, and so to learn whether they are in its recording.
  const voice = identity && (view ? view.recording?.agreed.includes(identity.user) : door?.record) && <Voice session={session} room={room} />;
  if (gone === "banned" && meshBan) return <MeshBan ban={meshBan} voice={voice} />;
  if (gone === "banned") return <Farewell title={text.gone.banned} lead={text.gone.bannedLead} reason={goneReason} below={voice} />;
  if (gone === "removed") {
    const again = () => {
      session.unlock();
      session.join();
    };
    return (
      <Farewell title={text.gone.removed} lead={text.gone.removedLead} reason={goneReason} below={voice}>
        <button type="button" class="primary" onClick={again}>
          {text.gone.again}
        </button>
      </Farewell>
    );
  }
  if (!view && kept?.away) return <Farewell title={text.gone.away({ regions: list(kept.regions) })} lead={text.gone.awayLead} />;
  if (view?.state === "ended") return <Ended session={session} view={view} />;
  return (
    <div class={column && wide ? "room with-column" : "room"}>
      <Bar session={session} open={open} />
      {view ? <Inside session={session} view={view} open={open} /> : <p class="opening soft">{kept ? text.room.going({ regions: list(kept.regions) }) : crowded(feed) ? text.refused.wait : text.room.loading}</p>}
      {view && column && wide && <Questions session={session} view={view} open={open} close={() => setColumn(false)} />}
      {view && <Later session={session} view={view} sheet={sheet} open={open} />}
    </div>
  );
}

/** MeshBan tells a user whom the operator has banned why, and where to appeal. */
function MeshBan({ ban, voice }: { ban: Ban; voice: ComponentChildren }): JSX.Element {
  const app = useApp();
  const words = explainBan(ban);
  const repeated = useStore(app.state).notes.some((note) => note.text === words); // each refused request adds this note
  useLayoutEffect(() => {
    if (repeated) app.clear();
  });
  const appeal = ban.contact && (
    <p class="about">
      {text.gone.appeal}{" "}
      <a class="link" href={ban.contact} target="_blank" rel="noreferrer" dir="ltr">
        {contactOf(ban)}
      </a>
    </p>
  );
  return <Farewell title={text.gone.bannedService} lead={text.gone.bannedServiceLead} reason={ban.reason} below={[appeal, voice]} />;
}

/** NoAccess is shown for a private room that does not admit the user, or does not exist. The node does not say which. */
function NoAccess({ room }: { room: string }): JSX.Element {
  const app = useApp();
  const { door, place, visit } = useStore(app.state);
  // A link that differs only in its key does not load the page again.
  const key = place.key || place.invitation;
  const [refusedKey] = useState(key);
  useEffect(() => {
    if (key !== refusedKey && key !== "") app.state.set({ visit: visit + 1 });
  }, [key]);
  return (
    <Farewell title={text.admission.unavailable} lead={text.admission.unavailableLead} below={<Successor room={room} />}>
      {door?.signIn && (
        <button type="button" class="primary" onClick={() => location.assign(app.signIn)}>
          {text.name.signIn}
        </button>
      )}
    </Farewell>
  );
}

/** Later is the sheets, which come after the room itself: hearing it needs none of them. */
function Later(props: Parameters<typeof Sheets>[0]): JSX.Element | null {
  const menu = useLater(props.sheet !== null, () => import("./menu.tsx"));
  return menu && <menu.Sheets {...props} />;
}

/** Questions loads the column with the room's questions. */
function Questions(props: StatusProps & { close: () => void }): JSX.Element | null {
  const part = useLater(true, () => import("../questions/panel.tsx"));
  return part && <part.Column {...props} />;
}

function Inside({ session, view, open }: { session: Session; view: View; open: (sheet: Sheet | null) => void }): JSX.Element {
  const app = useApp();
  const { joined } = useStore(session.shown);
  const choose = (person: Chosen) => {
    app.names.set(person.user, person.name);
    open({ is: "person", person: { user: person.user, name: person.name } });
  };
  const runs = joined && moderates(session.role);
  const pending = runs && (asking(view) > 0 || Object.keys(view.invitations).length > 0 || pins(view).some((pin) => !pin.approved));
  const later = useLater(runs, () => import("./menu.tsx"));
  return (
    <>
      <main class={`inside${joined ? " joined" : ""}${pending ? " with-queue" : ""}`}>
        <header class="room-head">
          {view.ownTitle && view.ownTitle !== view.title && (
            <p class="own-title" dir="auto">
              {view.ownTitle}
            </p>
          )}
          <h1 dir="auto" lang={view.language}>
            {moderates(lastingRole(session)) ? (
              <button type="button" class="edit-title" aria-haspopup="dialog" title={text.host.edit} onClick={() => open({ is: "title" })}>
                {view.title}
                <Pencil />
              </button>
            ) : (
              view.title
            )}
          </h1>
          <Status session={session} view={view} open={open} />
          {runs && later && <later.InLine session={session} />}
          {runs && later && <later.Declines session={session} />}
          <div class="room-details">
            <Facts view={view} knowsQueue={runs || place(view, session.me) === view.queue?.waiting} />
            {view.description && <About words={view.description} />}
          </div>
          {lastingRole(session) !== "host" && actsFor(session.me, view.show) && <Team session={session} view={view} open={open} />}
          {view.state === "scheduled" && <Upcoming session={session} view={view} open={open} />}
          {view.rotation && <Turn session={session} view={view} />}
          {(view.questions?.current ?? view.poll) && <Spotlight session={session} view={view} />}
          <Pins session={session} view={view} queued={runs} />
        </header>
        <Stage session={session} view={view} choose={choose}>
          {runs && later && <later.Invite session={session} view={view} />}
        </Stage>
        {pending && later && <later.Queue session={session} view={view} choose={choose} />}
        <Crowd session={session} view={view} choose={choose} everybody={() => open({ is: "people" })} />
      </main>
      <Dock session={session} view={view} open={open} />
    </>
  );
}

/** Upcoming loads the parts that only a scheduled room shows. */
function Upcoming(props: StatusProps): JSX.Element | null {
  const part = useLater(true, () => import("../host/prepare.tsx"));
  return part && <part.Upcoming {...props} />;
}

/** Team loads the actions of a member of the show's team. */
function Team(props: StatusProps): JSX.Element | null {
  const part = useLater(true, () => import("../shows/room-team.tsx"));
  return part && <part.TeamActions {...props} />;
}

/** Turn loads the timer of a room with turns. */
function Turn(props: { session: Session; view: View }): JSX.Element | null {
  const part = useLater(true, () => import("./chips.tsx"));
  return part && <part.Turn {...props} />;
}

/** Spotlight loads the current question and poll. Rooms without either never fetch its code. */
function Spotlight(props: { session: Session; view: View }): JSX.Element | null {
  const part = useLater(true, () => import("../questions/spotlight.tsx"));
  return part && <part.Spotlight {...props} />;
}

/** Facts are the small print under the title: host, who waits where the queue itself is not shown, when it begins or ends, topics. */
function Facts({ view, knowsQueue }: { view: View; knowsQueue: boolean }): JSX.Element {
  const now = useNow(20_000);
  const host = view.participants[view.host]?.name;
  const hostedBy = host !== undefined && <bdi>{text.room.hostedBy({ host })}</bdi>;
  const owner = view.show ? <bdi translate={false}>{view.showName}</bdi> : hostedBy;
  const linked = useHostPage(view);
  return (
    <>
      <p class="facts soft">
        {owner && (linked ? <HostLink user={view.show ?? view.host} class="soft">{owner}</HostLink> : owner)}
        {view.show && hostedBy}
        {view.state === "scheduled" && view.startsAt && <span>{text.room.begins({ when: when(view.startsAt, now) })}</span>}
        {view.regions && view.regions.length > 0 && <span>{text.room.kept({ regions: list(view.regions) })}</span>}
        {view.visibility && view.visibility !== "public" && <span>{text.admission[view.visibility]}</span>}
        {view.attendance && <span>{text.room.attendance}</span>}
        {!knowsQueue && <Waiting view={view} />}
      </p>
      {view.tags && view.tags.length > 0 && (
        <p class="tags">
          {view.tags.map((tag) => (
            <bdi key={tag} class="tag">
              {tag}
            </bdi>
          ))}
        </p>
      )}
    </>
  );
}

function Bar({ session, open }: { session: Session; open: (sheet: Sheet) => void }): JSX.Element {
  const app = useApp();
  const { view, node, microphone } = useStore(session.shown);
  const ask = microphone === "on" && (() => open({ is: "lobby" }));
  useBack(ask);
  return (
    <header class="bar" data-node={node ?? undefined}>
      <button type="button" class="round quiet" aria-label={text.room.back} title={text.room.back} onClick={ask || (() => app.go("/"))}>
        <Back />
      </button>
      <PhasePill phase={view?.state === "scheduled" ? "scheduled" : session.phase} stage={onStage(session.role)} />
      <span class="bar-end">
        {view?.captions && <Captions session={session} view={view} part="CaptionsButton" />}
        <button type="button" class="round quiet" aria-label={text.room.share} title={text.room.share} onClick={() => open({ is: "share" })}>
          <Share />
        </button>
        <button type="button" class="round quiet" aria-label={text.room.more} title={text.room.more} onClick={() => open({ is: "menu" })}>
          <More />
        </button>
      </span>
    </header>
  );
}

/** PhasePill is the one calm word for the connection; who listens from the stage is on stage. */
function PhasePill({ phase, stage }: { phase: Phase | "scheduled"; stage: boolean }): JSX.Element {
  return (
    <span class={`pill ${phase}`} data-phase={phase}>
      <span class="dot" aria-hidden="true" />
      {phase === "live" && stage ? text.room.stage : text.phases[phase]}
    </span>
  );
}

/** useEnterCreated takes whoever opened the room straight in: opening it was the tap. */
function useEnterCreated(session: Session, view: View | null): void {
  const app = useApp();
  useEffect(() => {
    if (!view || app.state.value.created !== view.id) return;
    app.state.set({ created: null });
    session.unlock();
    session.join();
  }, [session, view?.id]);
}

/** useLiftedBan opens the room again when the node no longer reports the user's ban. A banned user has no event feed, so it polls. */
function useLiftedBan(room: string, banned: boolean): void {
  const app = useApp();
  useEffect(() => {
    if (!banned) return;
    const check = async () => {
      if (document.hidden) return;
      try {
        const { removed } = await app.api.room(room);
        if (removed[app.state.value.identity?.user ?? ""]?.ban) return;
        await app.api.events(room, "", AbortSignal.timeout(2_000));
        app.note(text.gone.unbanned);
      } catch (error) {
        if (!(error instanceof Problem && error.status === 404)) return; // 404: the link to a private room was revoked
      }
      app.state.set({ visit: app.state.value.visit + 1 });
    };
    const start = () => void check();
    const timer = setInterval(start, banCheckMs);
    document.addEventListener("visibilitychange", start);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", start);
    };
  }, [banned]);
}

/** Of a room's thousands not all ask at once who looks otherwise now. */
const profilesMs = 2_000;

/** useProfiles has those on stage and in the queue asked for again when one of them shows another picture or says something else. */
function useProfiles(session: Session): void {
  const app = useApp();
  const presence = useStore(session.presence);
  const profiles = presence === nobody ? undefined : presence.profiles;
  const before = useRef(profiles);
  useEffect(() => {
    const { view } = session.shown.value;
    const known = before.current;
    before.current = profiles;
    if (known === undefined || known === profiles || !view) return;
    const timer = setTimeout(() => app.profiles.renew([...Object.keys(view.participants), ...Object.keys(view.requests)]), Math.random() * profilesMs);
    return () => clearTimeout(timer);
  }, [session, profiles]);
}

/** useAnnouncedPhase says when the connection comes and goes, once each. */
function useAnnouncedPhase(session: Session): void {
  const app = useApp();
  const { phase } = session;
  const connected = useRef(false); // since the user last started listening
  useEffect(() => {
    if (phase !== "live") for (const stale of [text.announce.live, text.announce.back]) app.unsay(stale);
    if (phase === "reconnecting" && connected.current) app.say(text.announce.reconnecting);
    if (phase === "live" && connected.current) app.say(text.announce.back);
    else if (phase === "live" && session.shown.value.view?.state !== "scheduled") app.say(text.announce.live); // a sound check has its own status
    if (phase !== "reconnecting") connected.current = phase === "live";
  }, [phase]);
}

/** useLockScreen shows the room and its controls on the lock screen. */
export function useLockScreen(session: Session, room: string): void {
  const app = useApp();
  useEffect(() => attachMediaSession(session, { album: text.product, link: linkOf(location.origin, room) }, (error) => app.trouble(error)), [session]);
}
