import { Store } from "../../client/core/store.ts";
import type { View } from "../../client/core/view.ts";
import { onStage } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { useStore } from "../shared/store.ts";

/** The room does not record a refusal, so it is part of the user's stored participation. */
const refusal = "/recording/refusal";
const changes = new Store({ count: 0 });

/** refuseRecording remembers that the user has declined to be recorded, so that they are not asked again. */
export function refuseRecording(session: Session): void {
  session.participation.add(refusal);
  changes.set({ count: changes.value.count + 1 });
}

export function isRecorded(view: View, user: string | undefined): boolean {
  return user !== undefined && view.recording?.agreed.includes(user) === true;
}

/** useUndecided reports whether the user is on the stage of a recorded room and has neither agreed nor declined. */
export function useUndecided(session: Session, view: View): boolean {
  useStore(changes);
  return view.recording?.on === true && onStage(session.role) && !isRecorded(view, session.me) && !session.participation.has(refusal);
}
