import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Ban } from "../client/core/operator.ts";
import { marked } from "../text/marks.ts";
import { none } from "./format.ts";
import { FindUserDialog } from "./find-user.tsx";
import { useSession } from "./hooks.ts";
import { BanDialog } from "./moderate.tsx";
import { usePages } from "./pages.tsx";
import type { Column } from "./parts.tsx";
import { ActionDialog, Empty, Loaded, Screen, Table, Time, User } from "./parts.tsx";

/** Bans lists the users who are banned from the whole mesh. */
export function Bans(): JSX.Element {
  const { api } = useSession();
  const [polled, more] = usePages("bans", (cursor) => api.bans(cursor));
  const [lifting, setLifting] = useState<Ban | null>(null);
  const [adding, setAdding] = useState(false);
  const close = () => setAdding(false);
  const columns: Array<Column<Ban>> = [
    { name: "User", cell: (ban) => <User id={ban.user} name={ban.name} /> },
    { name: "Reason", kind: "text", cell: (ban) => <bdi>{ban.reason || none}</bdi> },
    { name: "Banned by", cell: (ban) => <bdi translate={false}>{ban.byName || ban.by}</bdi> },
    { name: "When", cell: (ban) => <Time at={ban.at} /> },
    {
      name: "Actions",
      kind: "actions",
      cell: (ban) => (
        <button type="button" class="plain slim" onClick={() => setLifting(ban)}>
          Lift ban<span class="hidden"> on {marked(ban.name || ban.user)}</span>…
        </button>
      ),
    },
  ];
  return (
    <Screen
      title="Bans"
      lead="Users who cannot join any room of this mesh."
      tools={
        <button type="button" class="plain" onClick={() => setAdding(true)}>
          Ban a user…
        </button>
      }
    >
      <div class="panel">
        <Loaded polled={polled} what="the bans">
          {(bans) =>
            bans.length === 0 ? (
              <Empty title="No one is banned">Bans that hosts set for their own rooms are not listed here.</Empty>
            ) : (
              <Table label="Bans" columns={columns} rows={bans} id={(ban) => ban.user} />
            )
          }
        </Loaded>
        {more}
      </div>
      {lifting && <LiftDialog ban={lifting} close={() => setLifting(null)} />}
      {adding && <FindUserDialog title="Ban a user" verb="Ban" close={close} confirm={(chosen) => <BanDialog {...chosen} found close={close} />} />}
    </Screen>
  );
}

function LiftDialog({ ban, close }: { ban: Ban; close: () => void }): JSX.Element {
  const { api } = useSession();
  const name = ban.name || ban.user;
  const run = async () => {
    await api.unban(ban.user);
    return `The ban on ${marked(name)} was lifted.`;
  };
  return (
    <ActionDialog
      title={
        <>
          Lift the ban on <bdi translate={false}>{name}</bdi>?
        </>
      }
      confirm="Lift the ban"
      run={run}
      close={close}
    >
      <p class="soft">The user can join rooms again. Bans that hosts set for their own rooms remain.</p>
    </ActionDialog>
  );
}
