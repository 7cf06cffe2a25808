import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { Show } from "../../client/core/shows.ts";
import "../../style/shows.css";
import { text } from "../../text/text.ts";
import { Dialog, GoBack } from "../shared/dialog.tsx";
import { Confirmation } from "../shared/footers.tsx";
import { useApp } from "../shared/hooks.ts";
import { useChange } from "./change.ts";
import { EditShowSheet } from "./edit.tsx";
import { MoveSheet } from "./move.tsx";
import { TeamSheet } from "./team.tsx";

interface Props {
  show: Show;
  close: () => void;
}

const sheets = { edit: EditShowSheet, team: TeamSheet, move: MoveSheet, leave: LeaveSheet, delete: DeleteSheet };

/** ManageSheet lists what a member of the team can do with a show. */
export function ManageSheet({ show, close }: Props): JSX.Element {
  const [sheet, open] = useState<keyof typeof sheets | null>(null);
  const Inner = sheet && sheets[sheet];
  if (Inner) {
    return (
      <GoBack.Provider value={() => open(null)}>
        <Inner show={show} close={close} />
      </GoBack.Provider>
    );
  }
  const owner = show.role === "owner";
  const onlyOwner = owner && show.team.filter(({ role }) => role === "owner").length === 1;
  const item = (to: keyof typeof sheets, label: string, look = "plain") => (
    <button type="button" class={look} onClick={() => open(to)}>
      {label}
    </button>
  );
  return (
    <Dialog title={text.shows.manage} close={close}>
      <div class="stack">
        {owner && item("edit", text.shows.edit)}
        {item("team", text.shows.team)}
        {item("move", text.shows.move)}
        {!onlyOwner && item("leave", text.shows.leave, "plain danger-words")}
        {owner && item("delete", text.shows.delete, "plain danger-words")}
      </div>
      {onlyOwner && show.team.length > 1 && <p class="soft fine">{text.shows.onlyOwner}</p>}
    </Dialog>
  );
}

function LeaveSheet({ show, close }: Props): JSX.Element {
  const me = useApp().state.value.identity?.user ?? "";
  const [busy, change] = useChange(show.user);
  const leave = () => void change((api) => api.remove(me)).then(close);
  return <Confirmation label={text.shows.leave} lead={text.shows.leaveLead} busy={busy} confirm={leave} cancel={close} />;
}

function DeleteSheet({ show, close }: Props): JSX.Element {
  const app = useApp();
  const [busy, change] = useChange(show.user);
  const erase = () => void change((api) => api.delete()).then((done) => done && app.go("/"));
  return <Confirmation label={text.shows.delete} lead={text.shows.deleteLead} busy={busy} confirm={erase} cancel={close} />;
}
