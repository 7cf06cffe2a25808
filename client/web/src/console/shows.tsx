import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { KnownUser, ListedShow } from "../client/core/operator.ts";
import { marked } from "../text/marks.ts";
import { FindUserDialog } from "./find-user.tsx";
import { none } from "./format.ts";
import { useSession } from "./hooks.ts";
import { usePages } from "./pages.tsx";
import type { Column } from "./parts.tsx";
import { ActionDialog, Empty, Loaded, Screen, Table, User } from "./parts.tsx";

/** Shows lists the shows and their teams. */
export function Shows(): JSX.Element {
  const { api } = useSession();
  const [polled, more] = usePages("shows", (cursor) => api.shows(cursor));
  const [appointing, setAppointing] = useState<ListedShow | null>(null);
  const close = () => setAppointing(null);
  const members = (role: string) => (show: ListedShow) => {
    const users = show.team.filter((member) => member.role === role);
    return users.length === 0 ? none : users.map(({ user, name }) => <User key={user} id={user} name={name} />);
  };
  const columns: Array<Column<ListedShow>> = [
    { name: "Show", cell: (show) => <User id={show.user} name={show.name} /> },
    { name: "Owners", kind: "text", cell: members("owner") },
    { name: "Hosts", kind: "text", cell: members("host") },
    {
      name: "Actions",
      kind: "actions",
      cell: (show) => (
        <button type="button" class="plain slim" onClick={() => setAppointing(show)}>
          Appoint an owner<span class="hidden"> of {marked(show.name || show.user)}</span>…
        </button>
      ),
    },
  ];
  return (
    <Screen title="Shows" lead="Pages, series and podcasts that belong to a team.">
      <div class="panel">
        <Loaded polled={polled} what="the shows">
          {(shows) =>
            shows.length === 0 ? (
              <Empty title="No shows yet">A user who may host creates one in their profile.</Empty>
            ) : (
              <Table label="Shows" columns={columns} rows={shows} id={(show) => show.user} />
            )
          }
        </Loaded>
        {more}
      </div>
      {appointing && (
        <FindUserDialog
          title="Appoint an owner"
          verb="Appoint"
          close={close}
          confirm={(chosen) => <AppointDialog show={appointing} {...chosen} close={close} />}
        />
      )}
    </Screen>
  );
}

function AppointDialog({ show, user, unknown, close }: { show: ListedShow; user: KnownUser; unknown: boolean; close: () => void }): JSX.Element {
  const { api } = useSession();
  const title = show.name || show.user;
  const run = async () => {
    await api.appoint(show.user, user.user);
    return `${marked(user.name || user.user)} is now an owner of ${marked(title)}.`;
  };
  return (
    <ActionDialog title="Appoint this owner?" confirm="Appoint" run={run} close={close}>
      <User id={user.user} name={user.name} />
      {unknown && <p class="notice">No user with this ID was found. Check it before you continue.</p>}
      <p class="soft">
        An owner of <bdi translate={false}>{title}</bdi> can open its private rooms and replays, remove the other owners, and delete it.
      </p>
    </ActionDialog>
  );
}
