// What an operator can do about a room: end or cancel it, take its replay down, and ban those who are responsible for it.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { KnownUser, Trace } from "../client/core/operator.ts";
import { useDraft } from "../ui/shared/draft.ts";
import { Written } from "./evidence.tsx";
import { absolute } from "./format.ts";
import { useSession } from "./hooks.ts";
import { BanButton, BanDialog, TakedownButton, TakedownDialog } from "./moderate.tsx";
import { ActionDialog, Badge, Facts, Field, Panel, User } from "./parts.tsx";
import { Replay } from "./replay.tsx";

const schedules: Record<string, string> = { daily: "Daily", weekly: "Weekly", biweekly: "Every two weeks", monthly: "Monthly" };

/** NotLive shows a scheduled or ended room, and the actions that are still possible. */
export function NotLive({ trace }: { trace: Trace }): JSX.Element {
  const { room, state, host, owner, recorded, description, startsAt, repeat } = trace;
  const [dialog, setDialog] = useState<"takedown" | "cancel" | KnownUser | null>(null);
  const close = () => setDialog(null);
  const scheduled = state === "scheduled";
  const title = scheduled ? "This room is scheduled" : trace.cancelled ? "This room was cancelled" : "This room has ended";
  const badges = (
    <div class="tools">
      {owner?.banned && <Badge tone="bad">Owner is banned</Badge>}
      {host?.banned && <Badge tone="bad">Host is banned</Badge>}
    </div>
  );
  return (
    <Panel title={title} tools={badges}>
      <Facts
        items={{
          Owner: owner && <User id={owner.user} name={owner.name} />,
          [owner && !scheduled ? "Last host" : "Host"]: host && <User id={host.user} name={host.name} />,
          Starts: scheduled && startsAt && absolute(startsAt),
          Repeats: scheduled && repeat && schedules[repeat],
          Replay: !scheduled && !trace.cancelled && !recorded && "None",
        }}
      />
      {description && <Written text={description} />}
      {recorded && <Replay room={room} />}
      <div class="actions">
        {scheduled && (
          <button type="button" class="plain danger-words" onClick={() => setDialog("cancel")}>
            Cancel room…
          </button>
        )}
        {recorded && <TakedownButton open={() => setDialog("takedown")} />}
        {[owner, host].map((user) => user && !user.banned && <BanButton key={user.user} user={user} open={() => setDialog(user)} />)}
      </div>
      {dialog === "takedown" && <TakedownDialog room={room} close={close} />}
      {dialog === "cancel" && scheduled && <EndDialog trace={trace} close={close} />}
      {dialog && typeof dialog === "object" && <BanDialog user={dialog} close={close} />}
    </Panel>
  );
}

/** EndDialog ends a live room or cancels a scheduled one, and optionally stops its series. */
export function EndDialog({ trace: { room, title, state, repeat }, close }: { trace: Trace; close: () => void }): JSX.Element {
  const { api } = useSession();
  const [{ reason }, change, discard] = useDraft(`end ${room}`, () => ({ reason: "" }));
  const [series, setSeries] = useState(false);
  const scheduled = state === "scheduled";
  const verb = scheduled ? "Cancel" : "End";
  const run = async () => {
    if (series) await api.stopSeries(room); // first, because the end would create the next room
    await api.endRoom(room, reason.trim());
    return `The room ${scheduled ? "was cancelled" : "has ended"}${series ? ", and its series has stopped" : ""}.`;
  };
  return (
    <ActionDialog
      title={
        <>
          {verb} “<bdi>{title || room}</bdi>”?
        </>
      }
      confirm={`${verb} the ${series ? "series" : "room"}`}
      dismiss={scheduled ? "Keep it" : "Cancel"}
      danger
      run={run}
      discard={discard}
      close={close}
    >
      <p class="soft">
        {scheduled ? "The room leaves the lobby, and cannot be started." : "The audio stops for all participants. An ended room cannot be reopened."} The host
        sees your reason, but not your name.
      </p>
      <Field label="Reason (optional)" value={reason} change={(reason) => change({ reason })} />
      {(repeat || series) && (
        <label class="check">
          <input type="checkbox" checked={series} onChange={(event) => setSeries(event.currentTarget.checked)} />
          <span>Also stop the series, so that no further room is scheduled</span>
        </label>
      )}
    </ActionDialog>
  );
}
