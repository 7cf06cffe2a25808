import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Summary } from "../../client/core/api.ts";
import type { Show } from "../../client/core/shows.ts";
import { day, text } from "../../text/text.ts";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";
import { useChange } from "./change.ts";

type Scope = "chosen" | "all" | "page";

/** movable returns the rooms of a user that are open or have a recording, with one room for each series. */
function movable(rooms: readonly Summary[], me: string | undefined): Summary[] {
  const own = rooms.filter((room) => !room.show && (room.recordingOwner ?? room.owner ?? room.host) === me && (room.state !== "ended" || room.recorded));
  return own.filter((room) => !room.series || room === own.find(({ series }) => series === room.series));
}

/** MoveSheet moves the user's own series and replays into a show. An owner can also move their feeds and their whole page. */
export function MoveSheet({ show, close }: { show: Show; close: () => void }): JSX.Element {
  const app = useApp();
  const [listed, setListed] = useState<{ rooms: readonly Summary[]; next: string }>();
  const [scope, setScope] = useState<Scope>("chosen");
  const [chosen, setChosen] = useState<readonly string[]>([]);
  const [loading, run] = useBusy();
  const [busy, change] = useChange(show.user);
  const loadMore = () =>
    void run(async () => {
      const page = await app.api.rooms({ filter: { mine: true, order: "agenda" }, cursor: listed?.next ?? "" });
      if (page) setListed({ rooms: [...(listed?.rooms ?? []), ...page.rooms], next: page.next });
    });
  useEffect(loadMore, []);
  const rooms = movable(listed?.rooms ?? [], app.state.value.identity?.user);
  const submit = (event: Event) => {
    event.preventDefault();
    void change(async (api) => {
      const { moved, bansLeft } = await api.move(scope === "chosen" ? { rooms: [...chosen] } : { page: scope === "page" });
      close();
      app.note(text.shows.moved({ n: moved }));
      if (bansLeft) app.note(text.shows.bansLeft({ n: bansLeft }), true);
    });
  };
  const scopes = [
    ["chosen", text.shows.moveChosen, ""],
    ["all", text.shows.moveAll, text.shows.moveAllLead],
    ["page", text.shows.movePage, text.shows.movePageLead],
  ] as const;
  return (
    <Dialog title={text.shows.move} close={close}>
      <form id="move-form" class="form" onSubmit={submit}>
        <p class="soft">{text.shows.moveLead}</p>
        {show.role === "owner" && (
          <fieldset class="choice">
            <legend>{text.shows.moveWhat}</legend>
            {scopes.map(([each, label, lead]) => (
              <CheckField key={each} kind="radio" name="scope" label={label} lead={lead} checked={each === scope} change={() => setScope(each)} />
            ))}
          </fieldset>
        )}
        {scope === "chosen" && (
          <fieldset class="choice" aria-busy={loading}>
            <legend>{text.lists.mine}</legend>
            {rooms.map(({ id, title, series, startsAt, startedAt }) => (
              <CheckField
                key={id}
                label={<bdi>{title}</bdi>}
                lead={series ? text.shows.wholeSeries : day(startedAt ?? startsAt)}
                checked={chosen.includes(id)}
                change={(on) => setChosen(on ? [...chosen, id] : chosen.filter((each) => each !== id))}
              />
            ))}
            {listed?.next === "" && rooms.length === 0 && <p class="soft">{text.shows.nothingToMove}</p>}
            {listed?.next !== "" && !loading && (
              <button type="button" class="link" onClick={loadMore}>
                {text.shows.moreRooms}
              </button>
            )}
          </fieldset>
        )}
        <SubmitFooter form="move-form" busy={busy || (scope === "chosen" && chosen.length === 0)} cancel={close} label={text.shows.moveSubmit} />
      </form>
    </Dialog>
  );
}
