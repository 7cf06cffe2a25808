import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { LogShare, LogSpace } from "../client/core/operator.ts";
import { bytes } from "./format.ts";
import { useSession } from "./hooks.ts";
import type { Column } from "./parts.tsx";
import { Meter, Panel, Table } from "./parts.tsx";
import { explain } from "./session.ts";

/** At these shares of the quota, the log refuses new data from guests, and then from accounts. */
const guestsStop = 0.75;
const accountsStop = 0.85;

/** Space shows what fills the control log. A measurement reads the whole log, so it runs only on request. */
export function Space(): JSX.Element {
  const session = useSession();
  const [state, setState] = useState<{ space?: LogSpace; error?: unknown; busy?: boolean }>({});
  const measure = async () => {
    if (state.busy) return;
    setState(({ space }) => ({ ...(space && { space }), busy: true }));
    try {
      setState({ space: await session.api.logSpace() });
    } catch (error) {
      session.failed(error);
      setState(({ space }) => ({ ...(space && { space }), error }));
    }
  };
  const label = state.busy ? "Measuring…" : state.space ? "Measure again" : "Measure";
  return (
    <Panel
      title="Space in the log"
      tools={
        <button type="button" class="plain slim" aria-disabled={state.busy} onClick={() => void measure()}>
          {label}
        </button>
      }
    >
      {state.error !== undefined && (
        <p class="notice bad" role="alert">
          Could not measure the log. {explain(state.error)}
        </p>
      )}
      {state.space ? <Shares space={state.space} /> : <p class="soft">Measure the log to see its size by kind of data, and its largest rooms and hosts.</p>}
    </Panel>
  );
}

function Shares({ space }: { space: LogSpace }): JSX.Element {
  const share = space.used / space.quota;
  const lists: Array<[string, string, LogShare[]]> = [
    ["Kind", "Size by kind of data", space.kinds],
    ["Largest rooms", "Largest rooms", space.rooms],
    ["Largest hosts", "Largest hosts", space.hosts],
  ];
  const columns = (name: string): Array<Column<LogShare>> => [
    { name, cell: (row) => (name === "Kind" ? row.name : <code>{row.name}</code>) },
    { name: "Size", kind: "number", cell: (row) => bytes(row.bytes) },
  ];
  return (
    <>
      {space.quota > 0 && (
        <p role="status">
          The log uses {bytes(space.used)} of {bytes(space.quota)}, including indexes and old values.{" "}
          <Meter share={share} tone={share > accountsStop ? "bad" : share > guestsStop ? "warn" : "good"} />
        </p>
      )}
      {lists.map(([name, label, rows]) => rows.length > 0 && <Table key={name} label={label} columns={columns(name)} rows={rows} id={(row) => row.name} />)}
      <p class="soft">
        To free space, erase the rooms of a host or a period with <code>rotunda log erase</code>.
      </p>
    </>
  );
}
