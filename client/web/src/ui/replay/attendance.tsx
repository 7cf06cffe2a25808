import type { JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useBusy } from "../shared/hooks.ts";
import { saveFile } from "../shared/save-file.ts";
import { actsFor } from "../shared/own-shows.ts";

/** AttendanceDownload lets the owner of an ended room's attendance report download it as CSV. */
export function AttendanceDownload({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const [busy, run] = useBusy();
  if (!view.attendance || !actsFor(session.me, view.attendance.owner) || view.cancelled) return null;
  const save = async () => saveFile(`attendance-${view.id}.csv`, await session.api.attendance());
  return (
    <button type="button" class="plain" aria-busy={busy} disabled={busy} onClick={() => void run(save)}>
      {text.was.attendance}
    </button>
  );
}
