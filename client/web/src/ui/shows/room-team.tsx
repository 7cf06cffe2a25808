import type { JSX } from "preact";
import { moderates } from "../../client/core/view.ts";
import { text } from "../../text/text.ts";
import { ifAbleToSpeak } from "../room/may-speak.ts";
import type { StatusProps } from "../room/sheets.ts";
import { useBusy } from "../shared/hooks.ts";

/** TeamActions lets a member of a show's team host a room that is scheduled or has only a stand-in, or join any as a co-host. */
export function TeamActions({ session, view, open }: StatusProps): JSX.Element {
  const [busy, run] = useBusy();
  const live = view.state === "live";
  const become = (role: "host" | "cohost") => {
    if (live) session.unlock();
    void run(() =>
      ifAbleToSpeak(open, async () => {
        await session.api.setRole(session.me ?? "", role);
        if (live) session.join();
      }),
    );
  };
  return (
    <div class="actions start">
      {(!live || view.standIn) && (
        <button type="button" class="primary" disabled={busy} onClick={() => become("host")}>
          {text.shows.hostRoom}
        </button>
      )}
      {!moderates(session.role) && (
        <button type="button" class="plain" disabled={busy} onClick={() => become("cohost")}>
          {text.shows.cohostRoom}
        </button>
      )}
    </div>
  );
}
