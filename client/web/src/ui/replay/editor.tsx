import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { isPrivate } from "../../client/core/place.ts";
import type { Access, ChapterName, Recorded, RecordingEdit } from "../../client/core/recorded.ts";
import { timeOf } from "../../client/core/recorded.ts";
import { chaptersEdit, chaptersMax, chapterTitleMax, editable } from "../../client/core/timeline.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { RecoveryOffer } from "../settings/recovery.tsx";
import { span, text } from "../../text/text.ts";
import { Dialog, reveal } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { ConfirmFooter } from "../shared/footers.tsx";
import { Cross, Plus } from "../shared/icons.tsx";
import { useShareOrigin } from "../shared/links.ts";
import { Keeping } from "./keeping.tsx";
import { useApp, useStore } from "../shared/hooks.ts";

/** Editor saves the owner's edits. save resolves after the recording has been reloaded, and reports whether the edit was saved. */
export interface Editor {
  busy: boolean;
  save: (edit: RecordingEdit) => Promise<boolean>;
}

interface ChapterEditorProps {
  room: string;
  recorded: Recorded;
  roomTitle: string;
  position: number;
  editor: Editor;
  close: () => void;
}

/** ChapterEditor adds, renames and deletes chapters. It keeps the chapters that are outside the trim. */
export function ChapterEditor({ room, recorded, roomTitle, position, editor, close }: ChapterEditorProps): JSX.Element {
  const [{ all }, change, discard] = useDraft<{ all: readonly ChapterName[] }>(`chapters ${room}`, () => ({ all: recorded.allChapters ?? recorded.chapters }));
  const setAll = (next: readonly ChapterName[]) => change({ all: next });
  const finish = () => {
    discard();
    close();
  };
  const [focused, focus] = useState({ at: "" });
  const form = useRef<HTMLFormElement>(null);
  const shown = editable(recorded, all);
  useEffect(() => form.current?.querySelector<HTMLElement>(`[data-at="${focused.at}"]`)?.focus(), [focused]);
  useEffect(() => reveal(form.current), []);
  const add = () => {
    const from = Math.max(0, Math.min(position, recorded.duration - 1)); // a chapter at the very end would be empty
    const existing = shown.find((chapter) => Math.round(chapter.from) === Math.round(from));
    const at = existing?.at ?? timeOf(recorded, from);
    if (!existing) setAll([...all, { at, title: "" }].sort((a, b) => Date.parse(a.at) - Date.parse(b.at)));
    focus({ at });
  };
  const remove = (at: string) => {
    setAll(all.filter((chapter) => chapter.at !== at));
    focus({ at: "" });
  };
  const save = (event: Event) => {
    event.preventDefault();
    void editor.save(chaptersEdit(recorded, all, roomTitle)).then((saved) => saved && finish());
  };
  return (
    <form ref={form} class="replay-panel chapter-editor" aria-labelledby="chapter-editor" onSubmit={save}>
      <h2 id="chapter-editor">{text.replay.editChapters}</h2>
      {shown.map(({ at, from, title }) => (
        <div key={at} class="chapter-row">
          <label class="field">
            <span class="replay-time">{span(from)}</span>
            <input
              data-at={at}
              dir="auto"
              maxLength={chapterTitleMax}
              value={title}
              onInput={({ currentTarget }) => setAll(all.map((each) => (each.at === at ? { at, title: currentTarget.value } : each)))}
            />
          </label>
          <button type="button" class="round quiet" aria-label={text.replay.deleteChapter({ position: span(from) })} onClick={() => remove(at)}>
            <Cross />
          </button>
        </div>
      ))}
      <button type="button" class="plain" data-at="" disabled={all.length >= chaptersMax} onClick={add}>
        <Plus />
        {text.recording.chapter}
        <span class="soft">{span(position)}</span>
      </button>
      <div class="actions">
        <button type="button" class="plain" onClick={finish}>
          {text.replay.cancel}
        </button>
        <button type="submit" class="primary" disabled={editor.busy}>
          {text.create.save}
        </button>
      </div>
    </form>
  );
}

/** The levels of access, from the least to the most public. */
const reach: readonly Access[] = ["private", "link", "public"];

/** Publishing lets the owner set who may play a recording. It also says how long the recording stays. */
export function Publishing({ session, view, recorded, editor }: { session: Session; view: View; recorded: Recorded; editor: Editor }): JSX.Element {
  const origin = useShareOrigin();
  const says = text.recording;
  const [saving, setSaving] = useState<Access | null>(null);
  const [asking, setAsking] = useState<Access | null>(null);
  const save = (access: Access) => {
    setAsking(null);
    setSaving(access);
    void editor.save({ access }).then(() => setSaving(null));
  };
  const setAccess = (access: Access) => {
    if (reach.indexOf(access) > reach.indexOf(saving ?? recorded.access)) setAsking(access);
    else save(access);
  };
  const published = recorded.access === "public";
  const [publishedBefore] = useState(published);
  const review = recorded.uploads?.some(({ dropped }) => !dropped) && <p class="fine">{text.replay.uploadsNotice}</p>;
  const unlisted = view.visibility === "unlisted";
  const guests = useStore(useApp().state).door?.guests; // podcast apps cannot sign in, so only a mesh with guests has feeds
  const podcast = !unlisted && guests !== false;
  return (
    <section class="replay-panel edition" aria-label={says.access}>
      <label class="field">
        {says.access}
        <select value={saving ?? recorded.access} onChange={(event) => setAccess(event.currentTarget.value as Access)}>
          <option value="link">{says.byLink}</option>
          {!isPrivate(view.id) && <option value="public">{says.public}</option>}
          <option value="private">{says.private}</option>
        </select>
      </label>
      {review}
      {published && (
        <p class="soft fine">
          {unlisted ? text.replay.unlisted : text.replay.listed}{" "}
          {podcast && (
            <a class="link" href={`${origin}/feeds/${encodeURIComponent(session.me ?? "")}.xml`}>
              {says.feed}
            </a>
          )}
          {podcast && !recorded.mp3 && ` ${text.hostPage.noMP3}`}
        </p>
      )}
      <Keeping session={session} recorded={recorded} />
      {published && !publishedBefore && <RecoveryOffer after="publishing" />}
      {asking && (
        <Dialog title={asking === "public" ? text.replay.publishTitle : text.replay.linkTitle} close={() => setAsking(null)}>
          {asking === "public" && <p>{unlisted ? text.replay.unlisted : podcast ? text.replay.publishLead : text.replay.listed}</p>}
          {asking === "link" && (view.visibility === "public" || view.wasPublic) && <p>{text.replay.linkLead}</p>}
          {asking === "public" && <Keeping session={session} recorded={recorded} />}
          {review}
          <ConfirmFooter
            label={asking === "public" ? text.replay.publishConfirm : text.replay.linkConfirm}
            confirm={() => save(asking)}
            cancelLabel={text.replay.cancel}
            cancel={() => setAsking(null)}
          />
        </Dialog>
      )}
    </section>
  );
}
