import type { RoomApi } from "../core/room-api.ts";
import type { View } from "../core/view.ts";
import { onStage } from "../core/view.ts";
import type { Session } from "./session.ts";

/** openBackstage opens or extends the backstage of a scheduled room. */
export function openBackstage(room: RoomApi): Promise<unknown> {
  return room.send("PUT", "/backstage");
}

/**
 * enterBackstage opens the backstage, joins it, and connects the microphone muted. The user must be on stage, and the
 * caller has already unlocked playback.
 */
export async function enterBackstage(session: Session): Promise<void> {
  await openBackstage(session.api);
  if (!session.shown.value.joined) session.join();
  if (await until(session, (view) => view.state !== "scheduled" || !!view.backstage)) await session.openMicrophone();
}

/** enterByLink takes a user who has joined with a speaker link on stage, or backstage, and connects the microphone muted. */
export async function enterByLink(session: Session, key: string): Promise<void> {
  await session.api.takeLink(key);
  await session.api.accept(session.me ?? "");
  if (!(await until(session, () => onStage(session.role)))) return;
  await (session.shown.value.view?.state === "scheduled" ? enterBackstage(session) : session.openMicrophone());
}

/** until waits until the room's view meets a condition. It resolves to false if the user leaves first. */
function until({ shown }: Session, holds: (view: View) => boolean): Promise<boolean> {
  return new Promise((resolve) => {
    const check = () => {
      const { view, joined } = shown.value;
      if (joined && !(view && holds(view))) return;
      unsubscribe();
      resolve(joined);
    };
    const unsubscribe = shown.subscribe(check);
    check();
  });
}
