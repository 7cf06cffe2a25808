import type { RoomApi } from "../core/room-api.ts";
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
  if (await opened(session)) await session.openMicrophone();
}

/** opened waits until the event feed reports the backstage or the room's start. It resolves to false if the user leaves first. */
function opened({ shown }: Session): Promise<boolean> {
  return new Promise((resolve) => {
    const check = () => {
      const { view, joined } = shown.value;
      if (joined && view?.state === "scheduled" && !view.backstage) return;
      unsubscribe();
      resolve(joined);
    };
    const unsubscribe = shown.subscribe(check);
    check();
  });
}
