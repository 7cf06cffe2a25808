import type { RoomState } from "../client.ts";
import { onAir } from "../core/channels.ts";
import { assignment } from "../core/interpretation.ts";
import { positionOf } from "../core/line.ts";
import type { Role } from "../core/view.ts";
import { isOpen } from "../core/voice.ts";
import type { Session } from "./session.ts";
import { voiceOf } from "./session-state.ts";

const order: readonly Role[] = ["host", "cohost", "speaker", "listener"];

/**
 * snapshotOf derives the public state from a session. identifying is true while the token is being fetched, during
 * which a private room appears not to exist.
 */
export function snapshotOf(session: Session, { poorDownlink, identifying }: { poorDownlink: boolean; identifying: boolean }): RoomState {
  const { view, gone, speaking, joined, blocked, paused, delayed, node, region, settings, microphone, interrupted, unsent, stalled } = session.shown.value;
  const { listeners, reactions, poorUplinks } = session.presence.value;
  const { phase } = session;
  const voice = voiceOf(session);
  const people = Object.entries(view?.participants ?? {}).map(
    ([user, { name, role, muted, live, ssrc, bot = false, silenced = false, lookalike = false }]) => ({
      user,
      name,
      role,
      muted: muted || !live,
      bot,
      silenced,
      lookalike,
      speaking: speaking.includes(ssrc),
      poorConnection: poorUplinks.includes(ssrc),
    }),
  );
  const me = people.find(({ user }) => user === session.me);
  const poor = poorDownlink || delayed || me?.poorConnection;
  return {
    phase,
    gone: identifying ? null : gone,
    title: view?.title ?? "",
    people: people.filter(({ user }) => !assignment(view, user)).sort((a, b) => order.indexOf(a.role) - order.indexOf(b.role)),
    channels:
      view?.interpretation?.languages.map((language) => ({
        language,
        onAir: !!onAir(view, language),
        interpreters: people.filter(({ user }) => assignment(view, user) === language),
      })) ?? [],
    language: session.channel,
    interprets: assignment(view, session.me),
    listeners: Math.max(listeners, view?.listeners ?? 0),
    reactions,
    asking: Object.entries(view?.requests ?? {})
      .sort(([, a], [, b]) => a.order - b.order)
      .map(([user, { name, note = "", bot = false }]) => ({ user, name, note, bot })),
    bots: Object.entries(view?.bots ?? {}).map(([user, { name, separateVoices }]) => ({ user, name, separateVoices })),
    question: view?.questions?.current ?? null,
    poll: view?.poll ?? null,
    user: session.me ?? null,
    role: session.role,
    muted: !isOpen(voice),
    live: voice === "live" || voice === "silent",
    voice,
    unsent,
    needsTap: blocked || paused,
    delayed,
    position: positionOf(session.shown.value.sound),
    behind: session.shown.value.behind?.seconds ?? 0,
    hearing: session.shown.value.hearing,
    quality: stalled ? "lost" : phase === "live" ? (poor ? "poor" : "good") : joined && phase === "reconnecting" ? "lost" : "unknown",
    microphone: settings.device,
    microphoneStatus: interrupted ? "interrupted" : microphone === "ready" ? "on" : microphone,
    output: settings.speaker,
    node,
    region,
    room: view,
  };
}
