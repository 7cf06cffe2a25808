import type { JSX, RefObject } from "preact";
import { useState } from "preact/hooks";
import type { Access, Recorded, RecordingEdit } from "../client/core/recorded.ts";
import { timeOf } from "../client/core/recorded.ts";
import type { Session } from "../client/room/session.ts";
import { span, text } from "../text/text.ts";
import { useBusy } from "./hooks.ts";
import { useShareOrigin } from "./share-origin.ts";

interface Props {
  session: Session;
  recorded: Recorded;
  player: RefObject<HTMLAudioElement | null>;
  edited: (edit: RecordingEdit) => void;
}

/** RecordingEditor lets the owner trim a recording, name its chapters and set who may play it. */
export function RecordingEditor({ session, recorded, player, edited }: Props): JSX.Element {
  const origin = useShareOrigin();
  const [busy, run] = useBusy();
  const [chapters, setChapters] = useState<{ at: string; from: number; title: string }[] | null>(null); // null until the chapters are edited
  const says = text.recording;
  const now = () => player.current?.currentTime ?? 0;
  const change = (edit: RecordingEdit) =>
    void run(() => session.api.editRecording(edit)).then((done) => {
      if (!done) return;
      setChapters(null);
      edited(edit);
    });
  const button = (label: string, act: () => void) => (
    <button type="button" class="plain" disabled={busy} onClick={act}>
      {label}
    </button>
  );
  const listed = chapters ?? recorded.chapters;
  const name = (i: number, title: string) => setChapters(listed.map((c, k) => (k === i ? { ...c, title } : c)));
  const add = () => setChapters([...listed, { at: timeOf(recorded, now()), from: now(), title: "" }].sort((a, b) => a.from - b.from));
  const save = () => {
    const named = listed.filter(({ title }) => title.trim() !== "").map(({ at, title }) => ({ at, title }));
    change({ chapters: named });
  };
  return (
    <details class="edition">
      <summary>{says.edit}</summary>
      <div class="stack">
        <div class="actions centred">
          {button(says.begin, () => change({ begins: timeOf(recorded, now()) }))}
          {button(says.end, () => change({ ends: timeOf(recorded, now()) }))}
          {recorded.cut && button(says.whole, () => change({ whole: true }))}
        </div>
        <label class="field">
          {says.access}
          <select disabled={busy} value={recorded.access} onChange={(e) => change({ access: e.currentTarget.value as Access })}>
            <option value="link">{says.byLink}</option>
            <option value="public">{says.public}</option>
            <option value="private">{says.private}</option>
          </select>
        </label>
        {recorded.access === "public" && <a href={`${origin}/feeds/${encodeURIComponent(session.me ?? "")}.xml`}>{says.feed}</a>}
        <fieldset class="stack">
          <legend>{says.chapters}</legend>
          {listed.map((chapter, i) => (
            <label key={chapter.at} class="field">
              {span(chapter.from)}
              <input dir="auto" maxLength={120} value={chapter.title} onInput={(e) => name(i, e.currentTarget.value)} />
            </label>
          ))}
          <div class="actions centred">
            {button(says.chapter, add)}
            {chapters && button(text.create.save, save)}
          </div>
        </fieldset>
      </div>
    </details>
  );
}
