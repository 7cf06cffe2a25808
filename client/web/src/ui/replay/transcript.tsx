import type { JSX } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { query, segment } from "../../client/core/calls.ts";
import { directionOf, languageName, pickLanguage } from "../../client/core/captions.ts";
import { Problem } from "../../client/core/problem.ts";
import type { Recorded } from "../../client/core/recorded.ts";
import { current, retimed } from "../../client/core/timeline.ts";
import { searchKey } from "../../client/core/transcript.ts";
import type { Transcript, TranscriptLine } from "../../client/core/transcript.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/transcript.css";
import { locale, text } from "../../text/text.ts";
import { readerLanguages } from "../room/caption-settings.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { Confirmation } from "../shared/footers.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";
import { FileLink } from "./file-link.tsx";
import type { Playback } from "./playback.ts";
import { type Row, TranscriptLines } from "./transcript-lines.tsx";

const route = "/recording/transcript";
/** The last lines are stored just after the room ends. A page that opens within settleMs of the end loads the transcript again after reloadMs. */
const settleMs = 30_000;
const reloadMs = 4_000;
/** The maximum length of a line, in characters. */
const lineMax = 500;

interface Props {
  session: Session;
  view: View;
  recorded: Recorded;
  original: Recorded; // the floor's recording, to which the transcript's times refer
  playback: Playback;
  owns: boolean;
  download: string | null; // the URL of the recording's Opus file, with its credentials
}

/** useTranscript loads the transcript in a language, and again when the recording changes. wanted is "" for the default. */
function useTranscript({ session, view, recorded }: Props, wanted: string): { transcript: Transcript | null; failed: boolean; reload: () => void } {
  const { clock } = useApp();
  const [transcript, setTranscript] = useState<Transcript | null>(null);
  const [failed, setFailed] = useState(false);
  const [revision, setRevision] = useState(0);
  const [preferred] = useState(readerLanguages); // fixed, so that a reload does not change the transcript's language
  const reload = () => setRevision((n) => n + 1);
  useEffect(() => {
    let live = true;
    const get = (lang: string) => session.api.send<Transcript>("GET", `${route}${query({ lang })}`);
    const missing = (error: unknown) => error instanceof Problem && error.status === 404;
    const load = async () => {
      let loaded: Transcript | null = null;
      let failure = false;
      try {
        const first = await get(wanted).catch((error: unknown) => (missing(error) && wanted !== "" ? get("") : Promise.reject(error)));
        const best = wanted === "" && first.lang ? pickLanguage([...preferred, first.lang], first.languages) : "";
        loaded = best !== "" && best !== first.lang ? await get(best) : first;
      } catch (error) {
        failure = !missing(error); // a recording need not have a transcript
      }
      if (!live) return;
      setTranscript((old) => (JSON.stringify(old) === JSON.stringify(loaded) ? old : loaded)); // rendering all lines again is slow
      setFailed(failure);
    };
    void load();
    return () => void (live = false);
  }, [session, recorded, wanted, revision]);
  useEffect(() => {
    const timer = clock.now - Date.parse(view.endedAt ?? "") < settleMs ? setTimeout(reload, reloadMs) : undefined;
    return () => clearTimeout(timer);
  }, []);
  return { transcript, failed, reload };
}

/** rowsOf prepares lines for display. It formats positions like span, which is too slow here because it creates formatters on each call. */
function rowsOf(lines: readonly TranscriptLine[]): Row[] {
  const digits = [1, 2].map((minimumIntegerDigits) => new Intl.NumberFormat(locale, { minimumIntegerDigits, useGrouping: false }));
  return lines.map((line) => {
    const seconds = Math.round(line.from);
    const parts = [Math.floor(seconds / 3600), Math.floor(seconds / 60) % 60, seconds % 60].slice(seconds < 3600 ? 1 : 0);
    return { ...line, time: parts.map((n, i) => digits[Math.min(i, 1)]?.format(n)).join(":"), folded: searchKey(line.text) };
  });
}

/** TranscriptPanel shows a recording's transcript in step with playback. It renders nothing if there is none. */
export function TranscriptPanel(props: Props): JSX.Element | null {
  const { session, recorded, original, playback, owns, download } = props;
  const [wanted, setWanted] = useState("");
  const [search, setSearch] = useState("");
  const [editing, setEditing] = useState<Row | null>(null);
  const { transcript, failed, reload } = useTranscript(props, wanted);
  const rows = useMemo(() => rowsOf(retimed(original, recorded, transcript?.lines ?? [])), [transcript, text, recorded !== original && recorded]);
  const query = searchKey(search).trim().replace(/\s+/g, " ");
  const found = useMemo(() => rows.filter(({ folded }) => folded.includes(query)), [rows, query]);
  const machine = useMemo(() => rows.some((row) => row.machine && !row.edited), [rows]);
  if (failed) {
    return (
      <p class="notice" role="status">
        {text.transcript.failed}
        <button type="button" class="link" onClick={reload}>
          {text.replay.retry}
        </button>
      </p>
    );
  }
  const lang = transcript?.lang;
  if (!lang) return null;
  const file = (extension: string) => {
    const url = new URL((download ?? "").replace("/recording.opus", route + extension), location.href);
    url.searchParams.delete("edition");
    url.searchParams.set("lang", lang);
    return url.href;
  };
  return (
    <section class="replay-panel transcript" aria-labelledby="replay-transcript">
      <h2 id="replay-transcript">{text.transcript.title}</h2>
      {machine && <p class="soft fine">{text.transcript.machine}</p>}
      <div class="transcript-tools">
        <label class="field">
          <span class="hidden">{text.transcript.search}</span>
          <input
            type="search"
            dir={search === "" ? undefined : "auto"}
            placeholder={text.transcript.search}
            value={search}
            maxLength={100}
            onInput={(event) => setSearch(event.currentTarget.value)}
          />
        </label>
        {transcript.languages.length > 1 && (
          <label class="field">
            <span class="hidden">{text.transcript.language}</span>
            <select value={transcript.languages.includes(wanted) ? wanted : lang} onChange={(event) => setWanted(event.currentTarget.value)}>
              {transcript.languages.map((tag) => (
                <option key={tag} value={tag} lang={tag}>
                  {tag === "und" ? text.create.anyLanguage : languageName(tag)}
                </option>
              ))}
            </select>
          </label>
        )}
      </div>
      <p class={query === "" ? "hidden" : "soft fine"} role="status">
        {query !== "" && (found.length > 0 ? text.lists.found({ n: found.length }) : text.lists.noMatch({ search }))}
      </p>
      <TranscriptLines
        rows={found}
        active={current(rows, playback.position)}
        query={query}
        lang={lang}
        dir={directionOf(lang)}
        play={playback.playFrom}
        edit={owns ? setEditing : null}
      />
      {transcript.truncated && <p class="soft fine">{text.transcript.truncated}</p>}
      {download && (
        <div class="actions">
          <FileLink url={file(".txt")}>{text.transcript.text}</FileLink>
          <FileLink url={file(".vtt")}>{text.transcript.vtt}</FileLink>
        </div>
      )}
      {editing && <LineEditor session={session} row={editing} lang={lang} saved={reload} close={() => setEditing(null)} />}
    </section>
  );
}

/** LineEditor lets the recording's owner correct or delete a line. */
function LineEditor({ session, row, lang, saved, close }: { session: Session; row: Row; lang: string; saved: () => void; close: () => void }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const [{ draft }, change, discard] = useDraft(`line ${session.shown.value.view?.id} ${lang} ${row.id}`, () => ({ draft: row.text }));
  const [deleting, setDeleting] = useState(false);
  const send = (method: "PATCH" | "DELETE", body?: unknown) =>
    void run(async () => {
      await session.api.send(method, `${route}/${segment(row.id)}`, body);
      discard();
      saved();
      close();
      app.say(text.replay.saved);
    });
  const submit = (event: Event) => {
    event.preventDefault();
    send("PATCH", { text: draft.replace(/\s+/g, " ") });
  };
  const { remove, editLead } = text.transcript;
  if (deleting) return <Confirmation label={remove} lead={editLead} busy={busy} confirm={() => send("DELETE")} cancel={() => setDeleting(false)} />;
  return (
    <Dialog title={text.transcript.editTitle} close={close}>
      <form id="transcript-form" class="transcript-editor" onSubmit={submit}>
        <label class="field">
          <span>{text.transcript.line}</span>
          <textarea
            autofocus
            rows={4}
            lang={lang}
            dir={directionOf(lang)}
            value={draft}
            maxLength={lineMax}
            onInput={(event) => change({ draft: event.currentTarget.value })}
          />
        </label>
        <p class="soft fine">{editLead}</p>
        <Footer>
          <button type="button" class="plain danger-words" disabled={busy} onClick={() => setDeleting(true)}>
            {remove}
          </button>
          <button type="submit" form="transcript-form" class="primary" disabled={busy || draft.trim() === ""}>
            {text.transcript.save}
          </button>
        </Footer>
      </form>
    </Dialog>
  );
}
