// The parts of an ended room's screen that load on demand: the host's further rooms, and the attendance report.
import type { JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import "../../style/ended.css";
import { Avatar } from "../shared/avatar.tsx";
import { FollowButton } from "../shared/follow.tsx";
import { HostLink } from "../shared/host-link.tsx";

export { AttendanceDownload } from "./attendance.tsx";
export { EndedQuestions } from "../questions/entry.tsx";
export { ScheduleNext } from "./schedule-next.tsx";

export const hostName = (view: View): string => view.participants[view.host]?.name || view.host;

/** EndedHost links to the host's page and offers to follow the host. */
export function EndedHost({ view }: { view: View }): JSX.Element {
  const name = hostName(view);
  return (
    <div class="ended-host">
      <HostLink user={view.host} class="ended-host-link">
        <Avatar user={view.host} name={name} size="small" />
        <bdi translate={false}>{name}</bdi>
      </HostLink>
      <FollowButton host={view.host} name={name} />
    </div>
  );
}
