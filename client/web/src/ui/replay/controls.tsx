import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { previewStep, reviewSeconds } from "../../client/core/cutting.ts";
import type { Recorded, Span } from "../../client/core/recorded.ts";
import { current, cutOut, moved, stepSeconds, trimMin, trimTo } from "../../client/core/timeline.ts";
import { setsVolume } from "../../client/media/platform.ts";
import { count, span, text } from "../../text/text.ts";
import { icon, Pause, Play } from "../shared/icons.tsx";
import { type Playback, speeds } from "./playback.ts";
import type { Editor } from "./editor.tsx";
import { DownloadLink } from "./share.tsx";
import { Timeline, Zoom } from "./timeline.tsx";

const SkipBack = icon("M5.2 6.2A9 9 0 1 1 3 12.5", "M4.5 2.5v4.2h4.2");
const SkipForward = icon("M18.8 6.2A9 9 0 1 0 21 12.5", "M19.5 2.5v4.2h-4.2");
const loudspeaker = "M4 9.5v5h3.5l4.5 4v-13l-4.5 4Z";
const Loud = icon(loudspeaker, "M15.5 9a4.2 4.2 0 0 1 0 6", "M18 6.5a7.8 7.8 0 0 1 0 11");
const Muted = icon(loudspeaker, "M16 9.5l5 5", "M21 9.5l-5 5");

const adjustable = setsVolume();

/** Tool is the purpose for which the user chooses a range with the timeline's handles. */
export type Tool = "passage" | "trim" | "cut";

/** initialRange returns a tool's range before the user moves its handles. */
function initialRange(tool: Tool, position: number, duration: number): Span {
  const from = tool === "trim" ? 0 : Math.max(0, Math.min(position, duration - trimMin));
  return { from, until: Math.min(duration, from + { passage: 60, cut: 5, trim: duration }[tool]) };
}

interface Props {
  recorded: Recorded;
  playback: Playback;
  pins: ReadonlyArray<{ from: number }>;
  chapters: boolean; // whether to name the current chapter
  editor: Editor | null; // null unless the user owns the recording
  tool: Tool | null;
  closeTool: () => void;
  share: (passage: Span) => void;
  mp3: (passage: Span) => string | null; // returns the URL of a passage's download, if there is one
  children: ComponentChildren; // the buttons that are shown while no tool is open
}

/** ReplayPlayer has the timeline and the playback controls. Users choose a passage to share here, and the owner trims and cuts the recording. */
export function ReplayPlayer(props: Props): JSX.Element {
  const { recorded, playback, pins, chapters, tool, children } = props;
  const { position } = playback;
  const { duration } = recorded;
  const [range, setRange] = useState<Span | null>(null);
  const card = useRef<HTMLElement>(null);
  useEffect(() => setRange(tool && initialRange(tool, position, duration)), [tool, recorded.began, duration]); // a range refers to one file
  useEffect(() => {
    if (!range) return;
    card.current?.querySelector<HTMLElement>(".timeline-handle")?.focus({ preventScroll: true });
    card.current?.scrollIntoView({ block: "nearest" });
  }, [range === null]);
  return (
    <section ref={card} class="replay-player" aria-labelledby="replay" data-tool={tool}>
      <Timeline recorded={recorded} pins={pins} position={position} seek={playback.seek} range={range} />
      <p class="replay-times soft" dir="ltr">
        <span>{span(position)}</span>
        <bdi class="replay-chapter">{chapters && current(recorded.chapters, position)?.title}</bdi>
        <span>{span(duration)}</span>
      </p>
      <Transport playback={playback} />
      {tool && range && <RangeEditor {...props} tool={tool} range={range} setRange={setRange} />}
      {!tool && (
        <>
          <div class="replay-options">
            <label class="check">
              <input
                type="checkbox"
                role="switch"
                checked={playback.skipPauses}
                onChange={(event) => playback.prefer({ skipPauses: event.currentTarget.checked })}
              />
              {text.recording.skip}
            </label>
            {children}
          </div>
          <p class="replay-keys soft fine">{text.replay.keys}</p>
        </>
      )}
    </section>
  );
}

/** Transport is the row of playback buttons. Like the timeline, it runs from left to right in every language. */
function Transport({ playback }: { playback: Playback }): JSX.Element {
  const audio = playback.element.current;
  const muted = audio?.muted === true;
  const toggle = playback.playing ? text.replay.pause : text.replay.play;
  const skip = (direction: 1 | -1, label: string) => (
    <button type="button" class="round quiet replay-skip" aria-label={label} title={label} onClick={() => playback.skip(direction)}>
      {direction < 0 ? <SkipBack /> : <SkipForward />}
      <span aria-hidden="true">{count(stepSeconds)}</span>
    </button>
  );
  return (
    <div class="replay-transport" dir="ltr">
      <select
        aria-label={text.recording.speed}
        title={text.recording.speed}
        value={playback.speed}
        onChange={(event) => playback.prefer({ speed: Number(event.currentTarget.value) })}
      >
        {speeds.map((speed) => (
          <option key={speed} value={speed}>
            {count(speed)}×
          </option>
        ))}
      </select>
      {skip(-1, text.replay.back)}
      <button type="button" class="round primary replay-play" aria-label={toggle} title={toggle} data-buffering={playback.buffering} onClick={playback.toggle}>
        {playback.playing ? <Pause /> : <Play />}
      </button>
      {skip(1, text.replay.forward)}
      <span class="replay-volume">
        <button
          type="button"
          class="round quiet"
          aria-label={text.replay.mute}
          title={text.replay.mute}
          aria-pressed={muted}
          onClick={() => audio && (audio.muted = !muted)}
        >
          {muted ? <Muted /> : <Loud />}
        </button>
        {adjustable && (
          <input
            type="range"
            min={0}
            max={100}
            step={5}
            aria-label={text.replay.volume}
            value={muted ? 0 : 100 * (audio?.volume ?? 1)}
            onInput={(event) => audio && Object.assign(audio, { muted: false, volume: event.currentTarget.valueAsNumber / 100 })}
          />
        )}
      </span>
    </div>
  );
}

interface RangeEditorProps extends Props {
  tool: Tool;
  range: Span;
  setRange: (range: Span) => void;
}

/** How often a preview checks the position. The element's timeupdate event would let it play a quarter of a second of the cut. */
const previewMs = 15;

/** usePreview returns a function that plays the audio around a range as it would sound without the range. */
function usePreview(playback: Playback, range: Span): () => void {
  const [previewed, setPreviewed] = useState<Span | null>(null);
  useEffect(() => {
    const audio = playback.element.current;
    if (previewed !== range || !audio) return undefined;
    const timer = setInterval(() => {
      const step = audio.paused ? "end" : previewStep(range, audio.currentTime);
      if (step === "skip") audio.currentTime = range.until;
      else if (step === "pause") audio.pause();
      else if (step === "end") setPreviewed(null);
    }, previewMs);
    return () => clearInterval(timer);
  }, [previewed, range]);
  return () => {
    playback.playFrom(range.from > 0 ? range.from - reviewSeconds : range.until);
    setPreviewed(range);
  };
}

/** RangeEditor has the handles of a range, and buttons that set its ends at the playback position. */
function RangeEditor({ recorded, playback, editor, tool, closeTool, share, mp3, range, setRange }: RangeEditorProps): JSX.Element {
  const says = text.replay;
  const { position } = playback;
  const preview = usePreview(playback, range);
  const labels = tool === "trim" ? { from: says.trimStart, until: says.trimEnd } : { from: says.passageStart, until: says.passageEnd };
  const lead = { passage: says.passageLead, trim: says.trimLead, cut: says.cutLead }[tool];
  const edit = (tool === "cut" ? cutOut : trimTo)(recorded, range);
  const save = () => void editor?.save(edit).then((saved) => saved && closeTool());
  // A passage that starts after its current end needs a new end.
  const base = (end: keyof Span) => (end === "from" && position > range.until - trimMin ? initialRange(tool, position, recorded.duration) : range);
  const here = (end: keyof Span, label: string) => (
    <button type="button" class="plain" onClick={() => setRange(moved(base(end), end, position, recorded.duration))}>
      <bdi>{label}</bdi>
      <span class="soft">{span(range[end])}</span>
    </button>
  );
  return (
    <div class="replay-trimmer" role="group" aria-label={says[tool]}>
      <p class="replay-range">
        <strong>{says[tool]}</strong>
        <span>{says.rangeLength({ time: span(range.until - range.from) })}</span>
      </p>
      <Zoom recorded={recorded} position={position} seek={playback.seek} range={range} setRange={setRange} labels={labels} />
      <div class="replay-ends" dir="ltr">
        {here("from", text.recording.begin)}
        {here("until", text.recording.end)}
      </div>
      <p class="soft fine">{lead}</p>
      <div class="actions">
        <button type="button" class="link soft" onClick={closeTool}>
          {text.replay.cancel}
        </button>
        {tool === "cut" && (
          <button type="button" class="plain" onClick={preview}>
            {says.preview}
          </button>
        )}
        {tool === "passage" ? (
          <>
            <DownloadLink url={mp3(range)} format="MP3" />
            <button type="button" class="primary" onClick={() => share(range)}>
              {text.share.copy}
            </button>
          </>
        ) : (
          <button type="button" class="primary" disabled={editor?.busy || Object.keys(edit).length === 0} onClick={save}>
            {tool === "cut" ? says.cutConfirm : text.create.save}
          </button>
        )}
      </div>
    </div>
  );
}
