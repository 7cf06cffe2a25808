import { assignment } from "../../client/core/interpretation.ts";
import type { Session } from "../../client/room/session.ts";

/** stepDown leaves the stage and ends an interpreter's assignment. Playback continues. */
export async function stepDown(session: Session): Promise<void> {
  const { me, api, shown } = session;
  if (me === undefined) return;
  session.closeMicrophone();
  await (assignment(shown.value.view, me) ? api.removeInterpreter(me) : api.setRole(me, "listener"));
}
