import { Store } from "../../client/core/store.ts";
import type { View } from "../../client/core/view.ts";
import { onStage } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { useStore } from "../shared/store.ts";

/** Rooms in which the user has declined to be recorded, so that they are not asked twice. */
export const refusals = new Store<Record<string, boolean>>({});

export function isRecorded(view: View, user: string | undefined): boolean {
  return user !== undefined && view.recording?.agreed.includes(user) === true;
}

/** useUndecided reports whether the user is on the stage of a recorded room and has neither agreed nor declined. */
export function useUndecided(session: Session, view: View): boolean {
  const refused = useStore(refusals)[view.id];
  return view.recording?.on === true && onStage(session.role) && !refused && !isRecorded(view, session.me);
}
