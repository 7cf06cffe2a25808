import type { JSX } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { splitMatches, type TranscriptLine } from "../../client/core/transcript.ts";
import { text } from "../../text/text.ts";
import { Pencil } from "../shared/icons.tsx";

/** The number of rows in a block. A block is rendered again only if it changes, and laid out only while it is near the viewport. */
const blockRows = 50;

/** Row is a line with what the page derives from it. */
export interface Row extends TranscriptLine {
  time: string; // the formatted position
  folded: string; // the text that searches compare
}

interface Props {
  rows: readonly Row[];
  active: Row | undefined; // the row at the playback position
  query: string; // folded
  lang: string;
  dir: "ltr" | "rtl" | "auto";
  play: (from: number) => void;
  edit: ((row: Row) => void) | null; // null unless the user can edit
}

/** TranscriptLines lists rows and keeps the active one in view until the user scrolls. The list is one tab stop, and arrow keys move within it. */
export function TranscriptLines({ rows, active, play, ...shared }: Props): JSX.Element {
  const list = useRef<HTMLDivElement>(null);
  const [following, setFollowing] = useState(true);
  const [focused, setFocused] = useState<string>();
  const blocks = useMemo(() => Array.from({ length: Math.ceil(rows.length / blockRows) }, (_, i) => rows.slice(i * blockRows, (i + 1) * blockRows)), [rows]);
  const stop = useMemo(() => rows.find(({ id }) => id === focused) ?? rows.find((row) => row === active) ?? rows[0], [rows, focused, active]);
  const searching = shared.query !== "";

  useLayoutEffect(() => {
    if (searching) list.current?.scrollTo(0, 0);
  }, [shared.query]);
  useLayoutEffect(() => {
    if (!following || searching) return undefined;
    const centre = () => {
      const box = list.current?.getBoundingClientRect();
      const row = list.current?.querySelector("[aria-current=true]")?.getBoundingClientRect();
      if (box && row) list.current?.scrollBy(0, row.top - box.top - Math.max(0, box.height - row.height) / 2); // scrollIntoView would also move the page
    };
    centre();
    let frame = requestAnimationFrame(() => (frame = requestAnimationFrame(centre))); // again, once the nearby blocks have their real height
    return () => cancelAnimationFrame(frame);
  }, [active, following, searching]);

  const rowOf = (target: EventTarget | null) => (target instanceof Element ? target.closest("li")?.dataset["line"] : undefined);
  const move = (event: KeyboardEvent) => {
    const at = rows.findIndex(({ id }) => id === rowOf(event.target));
    const to = { ArrowUp: at - 1, ArrowDown: at + 1, Home: 0, End: rows.length - 1 }[event.key];
    if (to === undefined) return;
    event.preventDefault();
    setFollowing(false);
    list.current?.querySelectorAll<HTMLElement>(".replay-entry")[to]?.focus();
  };
  const playAndFollow = (from: number) => {
    setFollowing(true);
    play(from);
  };
  const release = () => setFollowing(false);
  return (
    <div class="transcript-view">
      <div
        ref={list}
        class="transcript-lines"
        data-long={blocks.length > 1}
        onWheel={release}
        onTouchMove={release}
        onPointerDown={(event) => event.target === list.current && release()} // the scroll bar
        onKeyDown={move}
        onFocusIn={(event) => setFocused(rowOf(event.target))}
      >
        {blocks.map((block, i) => (
          <Block key={i} {...shared} rows={block} active={block.find((row) => row === active)} stop={block.find((row) => row === stop)} play={playAndFollow} />
        ))}
      </div>
      {!following && !searching && active && (
        <button type="button" class="link" onClick={() => setFollowing(true)}>
          {text.transcript.follow}
        </button>
      )}
    </div>
  );
}

/** Block renders consecutive rows. stop is the row that is the list's tab stop. It ignores changes of the callbacks. */
function Block({ rows, active, stop, query, lang, dir, play, edit }: Props & { stop: Row | undefined }): JSX.Element {
  return useMemo(
    () => (
      <ol>
        {rows.map((row) => (
          <li key={row.id} data-line={row.id}>
            <button type="button" class="replay-entry" tabIndex={row === stop ? 0 : -1} aria-current={row === active} onClick={() => play(row.from)}>
              <span class="transcript-about">
                <span class="replay-time">{row.time}</span> {row.speaker && <bdi translate={false}>{row.name || text.roles.speaker}</bdi>}{" "}
                {row.edited && <i>{text.transcript.edited}</i>}
              </span>{" "}
              <span class="transcript-text" lang={lang} dir={dir}>
                {splitMatches(row.text, query).map((part, i) => (i % 2 === 1 ? <mark key={i}>{part}</mark> : part))}
              </span>
            </button>
            {edit && (
              <button
                type="button"
                class="round quiet"
                tabIndex={row === stop ? 0 : -1}
                aria-label={text.transcript.edit({ position: row.time })}
                onClick={() => edit(row)}
              >
                <Pencil />
              </button>
            )}
          </li>
        ))}
      </ol>
    ),
    [rows, active, stop, query, lang, dir, edit === null, text],
  );
}
