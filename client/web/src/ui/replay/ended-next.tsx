// The parts of an ended room's screen that load on demand: the host's further rooms, and the attendance report.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/ended.css";
import { text } from "../../text/text.ts";
import { Avatar } from "../shared/avatar.tsx";
import { FollowButton } from "../shared/follow.tsx";
import { useApp, useLater } from "../shared/hooks.ts";
import { HostLink } from "../shared/host-link.tsx";
import { Share } from "../shared/icons.tsx";
import { admits } from "../shared/ownership.ts";

export { AttendanceDownload } from "./attendance.tsx";
export { EndedQuestions } from "../questions/entry.tsx";
export { NextRoom, ScheduleNext } from "./schedule-next.tsx";

/** credited returns the room's show, or the owner of a replay that others can play, and otherwise the last host. */
function credited({ show, showName, host, participants, recording }: View): { user: string; name: string | undefined } {
  if (show) return { user: show, name: showName };
  const user = (recording?.access !== "private" && recording?.owner) || host;
  return { user, name: user === host ? participants[host]?.name : recording?.ownerName };
}

export const hostName = (view: View): string => credited(view).name || text.name.unnamed;

/** EndedHost links to the host's page and offers to follow the host. A deleted host has neither a name nor a page. */
export function EndedHost({ view }: { view: View }): JSX.Element | null {
  const { names } = useApp();
  const { user, name } = credited(view);
  if (!name) return null;
  names.set(user, name); // for the host's page
  return (
    <div class="ended-host">
      <HostLink user={user} class="ended-host-link">
        <Avatar user={user} name={name} size="small" />
        <bdi translate={false}>{name}</bdi>
      </HostLink>
      <FollowButton host={user} name={name} />
    </div>
  );
}

/** EndedShare lets the host of an ended room change its invitation or make it public, where no replay offers that. */
export function EndedShare({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const [open, setOpen] = useState(false);
  const sheet = useLater(open, () => import("../room/share.tsx"));
  if (!admits(session, view) || (view.visibility === "public" && !open)) return null;
  return (
    <>
      <button type="button" class="plain" onClick={() => setOpen(true)}>
        <Share />
        {text.room.share}
      </button>
      {open && sheet && <sheet.ShareSheet session={session} view={view} close={() => setOpen(false)} />}
    </>
  );
}
