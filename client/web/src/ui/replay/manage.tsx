import type { ComponentChildren, JSX } from "preact";
import { useId } from "preact/hooks";
import { cutLength, reviewSeconds } from "../../client/core/cutting.ts";
import { placeOfTime, type Recorded } from "../../client/core/recorded.ts";
import { outermost, trimMin } from "../../client/core/timeline.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/replay-edit.css";
import { span, text } from "../../text/text.ts";
import { descriptionMax, titleMax } from "../host/details.tsx";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { Again, Pencil } from "../shared/icons.tsx";
import { Book } from "../shared/menu-icons.tsx";
import { MenuItem } from "../shared/menu-item.tsx";
import type { Tool } from "./controls.tsx";
import type { Editor } from "./editor.tsx";
import { Brackets, Scissors } from "./icons.ts";
import { Tracks } from "./tracks.tsx";

/** Mode is the sheet or the timeline tool that is open on a replay's page. */
export type Mode = "share" | "manage" | "details" | "chapters" | "delete" | Tool | null;

/** detailsOf returns a replay's title and description, which default to those of its room. */
export const detailsOf = ({ recording, title, description = "" }: View): { title: string; description: string } => ({
  title: recording?.title ?? title,
  description: recording?.description ?? description,
});

interface ManageProps {
  session: Session;
  view: View;
  recorded: Recorded | null; // null unless the user can edit it
  editor: Editor;
  open: (mode: Mode) => void;
  children: ComponentChildren; // the way to delete something
}

/** ManageSheet has the owner's tools. A speaker finds only the way to remove their voice. */
export function ManageSheet({ session, view, recorded, editor, open, children }: ManageProps): JSX.Element {
  return (
    <Dialog title={text.replay.manage} close={() => open(null)}>
      {recorded && <EditMenu recorded={recorded} editor={editor} open={open} />}
      {recorded && <Tracks session={session} room={view.id} recorded={recorded} />}
      {children}
    </Dialog>
  );
}

/** EditMenu lists the ways in which the owner can edit a replay. */
function EditMenu({ recorded, editor, open }: { recorded: Recorded; editor: Editor; open: (mode: Mode) => void }): JSX.Element {
  const short = recorded.duration <= trimMin;
  const undoTrim = () => void editor.save({ whole: true }).then((saved) => saved && open(null));
  return (
    <div class="stack">
      <MenuItem icon={<Pencil />} label={text.replay.details} onClick={() => open("details")} />
      <MenuItem icon={<Book />} label={text.replay.editChapters} onClick={() => open("chapters")} />
      <MenuItem icon={<Scissors />} label={text.replay.cut} disabled={short} onClick={() => open("cut")} />
      <MenuItem icon={<Brackets />} label={text.replay.trim} disabled={short} onClick={() => open("trim")} />
      {recorded.cut && <MenuItem icon={<Again />} label={text.recording.whole} disabled={editor.busy} onClick={undoTrim} />}
    </div>
  );
}

/** DetailsSheet edits a replay's title and description. */
export function DetailsSheet({ view, editor, close }: { view: View; editor: Editor; close: () => void }): JSX.Element {
  const [draft, change, discard] = useDraft(`replay ${view.id}`, () => detailsOf(view));
  const form = useId();
  const save = async (event: Event) => {
    event.preventDefault();
    if (!(await editor.save(draft))) return;
    discard();
    close();
  };
  const footer = (
    <button type="submit" form={form} class="primary" disabled={editor.busy}>
      {text.create.save}
    </button>
  );
  return (
    <Dialog title={text.replay.details} close={close}>
      <form id={form} class="replay-details" onSubmit={(event) => void save(event)}>
        <label class="field">
          <span>{text.replay.title}</span>
          <input
            dir="auto"
            maxLength={titleMax}
            placeholder={view.title}
            value={draft.title}
            onInput={(event) => change({ title: event.currentTarget.value })}
          />
        </label>
        <label class="field">
          <span>{text.create.description}</span>
          <textarea
            dir="auto"
            rows={5}
            maxLength={descriptionMax}
            value={draft.description}
            onInput={(event) => change({ description: event.currentTarget.value })}
          />
        </label>
        {view.series && <p class="soft fine">{text.replay.detailsLead}</p>}
      </form>
      <Footer>{footer}</Footer>
    </Dialog>
  );
}

interface CutsProps {
  view: View;
  editor: Editor;
  recorded: Recorded | null; // null if no audio is left
  play?: (from: number) => void;
}

/** Cuts lists the passages that the owner has cut. The owner can listen to each joint, and undo the cut. */
export function Cuts({ view, editor, recorded, play }: CutsProps): JSX.Element | null {
  const cuts = outermost(view.recording?.cuts ?? []);
  if (cuts.length === 0) return null;
  return (
    <section class="replay-panel cuts" aria-labelledby="replay-cuts">
      <h2 id="replay-cuts">{text.replay.cuts}</h2>
      <ol>
        {cuts.map((cut, i) => {
          const at = recorded ? Math.min(recorded.duration, placeOfTime(recorded, Date.parse(cut.from))) : 0;
          const length = recorded ? cutLength(recorded, cut) : undefined;
          return (
            <li key={cut.from}>
              <button type="button" id={`cut-${i}`} class="replay-entry" disabled={!play} onClick={() => play?.(at - reviewSeconds)}>
                <span class="replay-time">{span(at)}</span>{" "}
                <span>{length === undefined ? text.replay.cutDone : text.replay.cutLength({ time: span(length) })}</span>
              </button>
              <button type="button" class="plain" aria-describedby={`cut-${i}`} disabled={editor.busy} onClick={() => void editor.save({ removeCuts: [cut] })}>
                {text.replay.undoCut}
              </button>
            </li>
          );
        })}
      </ol>
    </section>
  );
}
