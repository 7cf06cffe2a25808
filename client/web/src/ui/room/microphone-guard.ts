import { isOpen } from "../../client/core/voice.ts";
import { voiceOf } from "../../client/room/session-state.ts";
import type { Session } from "../../client/room/session.ts";

const guards = new WeakMap<Session, { buttons: number; check: () => void }>();

/**
 * guardMicrophone keeps the page's rule that the microphone sends only while the screen shows that and can mute it. It releases a
 * microphone that sends while no mute button is displayed, whatever has opened it or removed the button. It returns the session.
 */
export function guardMicrophone(session: Session): Session {
  if (guards.has(session)) return session;
  const enforce = () => guard.buttons === 0 && (isOpen(voiceOf(session)) || session.shown.value.playing) && session.closeMicrophone();
  // The check runs after the pending render, which may add the button or replace it with another.
  const guard = { buttons: 0, check: () => queueMicrotask(enforce) };
  guards.set(session, guard);
  session.shown.subscribe(guard.check);
  return session;
}

/** showsMuteButton records that a button displays the session's microphone and can mute it, until the returned function is called. */
export function showsMuteButton(session: Session): () => void {
  const guard = guards.get(session)!;
  guard.buttons++;
  return () => {
    guard.buttons--;
    guard.check();
  };
}
