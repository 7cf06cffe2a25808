import type { ComponentChildren, JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Recorded, Span } from "../../client/core/recorded.ts";
import { current, moved, stepSeconds, trimMin, trimTo } from "../../client/core/timeline.ts";
import { setsVolume } from "../../client/media/abilities.ts";
import { count, span, text } from "../../text/text.ts";
import { icon, Pause, Play, Share } from "../shared/icons.tsx";
import { type Playback, speeds } from "./playback.ts";
import type { Editor } from "./editor.tsx";
import { Timeline } from "./timeline.tsx";

const SkipBack = icon("M5.2 6.2A9 9 0 1 1 3 12.5", "M4.5 2.5v4.2h4.2");
const SkipForward = icon("M18.8 6.2A9 9 0 1 0 21 12.5", "M19.5 2.5v4.2h-4.2");
const loudspeaker = "M4 9.5v5h3.5l4.5 4v-13l-4.5 4Z";
const Loud = icon(loudspeaker, "M15.5 9a4.2 4.2 0 0 1 0 6", "M18 6.5a7.8 7.8 0 0 1 0 11");
const Muted = icon(loudspeaker, "M16 9.5l5 5", "M21 9.5l-5 5");
const Scissors = icon("M6 4a2.5 2.5 0 1 1 0 5 2.5 2.5 0 0 1 0-5Z", "M6 15a2.5 2.5 0 1 1 0 5 2.5 2.5 0 0 1 0-5Z", "M8 8l12 10", "M8 16 20 6");

const adjustable = setsVolume();

/** The length of a passage before the user moves its handles. */
const passageSeconds = 60;

interface Props {
  recorded: Recorded;
  playback: Playback;
  pins: ReadonlyArray<{ from: number }>;
  chapters: boolean; // whether to name the current chapter
  editor: Editor | null; // null unless the user owns the recording
  share: (passage: Span) => void;
}

/** ReplayPlayer has the timeline and the playback controls. Users choose a passage to share here, and the owner trims the recording. */
export function ReplayPlayer({ recorded, playback, pins, chapters, editor, share }: Props): JSX.Element {
  const [sharing, setSharing] = useState(false); // whether the latest range was for a passage
  const [range, setRange] = useState<Span | null>(null);
  const card = useRef<HTMLElement>(null);
  const trimming = range !== null;
  const wasTrimming = useRef(false);
  useEffect(() => setRange(null), [recorded.began, recorded.duration]); // the range refers to the previous file
  useEffect(() => {
    if (trimming !== wasTrimming.current)
      card.current?.querySelector<HTMLElement>(trimming ? ".timeline-handle" : sharing ? ".replay-passage" : ".replay-trim")?.focus();
    wasTrimming.current = trimming;
  }, [trimming]);
  const { position } = playback;
  const { duration } = recorded;
  const choose = (passage: boolean) => {
    const from = passage ? Math.max(0, Math.min(position, duration - trimMin)) : 0;
    setSharing(passage);
    setRange({ from, until: passage ? Math.min(duration, from + passageSeconds) : duration });
  };
  const labels = sharing ? { from: text.replay.passageStart, until: text.replay.passageEnd } : { from: text.replay.trimStart, until: text.replay.trimEnd };
  const chosen = range && { recorded, position, range, setRange };
  const trim = range && trimTo(recorded, range);
  return (
    <section ref={card} class="replay-player" aria-labelledby="replay">
      <Timeline recorded={recorded} pins={pins} position={position} seek={playback.seek} range={range} setRange={setRange} labels={labels} />
      <p class="replay-times soft" dir="ltr">
        <span>{span(position)}</span>
        <bdi class="replay-chapter">{chapters && current(recorded.chapters, position)?.title}</bdi>
        <span>{span(duration)}</span>
      </p>
      {chosen && sharing && (
        <RangeEditor {...chosen} title={text.replay.passage} lead={text.replay.passageLead}>
          <button type="button" class="primary" onClick={() => share(chosen.range)}>
            {text.share.copy}
          </button>
        </RangeEditor>
      )}
      {chosen && trim && editor && !sharing && (
        <RangeEditor {...chosen} title={text.replay.trim} lead={text.replay.trimLead}>
          <button
            type="button"
            class="primary"
            disabled={editor.busy || Object.keys(trim).length === 0}
            onClick={() => void editor.save(trim).then((saved) => saved && setRange(null))}
          >
            {text.create.save}
          </button>
        </RangeEditor>
      )}
      <Transport playback={playback} />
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
        {!range && (
          <div class="actions">
            <button type="button" class="plain replay-passage" disabled={duration <= trimMin} onClick={() => choose(true)}>
              <Share />
              {text.replay.passage}
            </button>
            {editor && recorded.cut && (
              <button type="button" class="plain" disabled={editor.busy} onClick={() => void editor.save({ whole: true })}>
                {text.recording.whole}
              </button>
            )}
            {editor && (
              <button type="button" class="plain replay-trim" disabled={duration <= trimMin} onClick={() => choose(false)}>
                <Scissors />
                {text.replay.trim}
              </button>
            )}
          </div>
        )}
      </div>
      <p class="replay-keys soft fine">{text.replay.keys}</p>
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

interface RangeEditorProps {
  recorded: Recorded;
  position: number;
  range: Span;
  setRange: (range: Span | null) => void;
  title: string;
  lead: string;
  children: ComponentChildren; // the button that confirms the range
}

/** RangeEditor has the buttons that accompany the handles. They set an end at the playback position, which is more precise than dragging. */
function RangeEditor({ recorded, position, range, setRange, title, lead, children }: RangeEditorProps): JSX.Element {
  const here = (end: keyof Span, label: string) => (
    <button type="button" class="plain" onClick={() => setRange(moved(range, end, position, recorded.duration))}>
      {label}
      <span class="soft">{span(range[end])}</span>
    </button>
  );
  return (
    <div class="replay-trimmer" role="group" aria-label={title}>
      <div class="replay-ends" dir="ltr">
        {here("from", text.recording.begin)}
        {here("until", text.recording.end)}
      </div>
      <p class="soft fine">{lead}</p>
      <div class="actions">
        <button type="button" class="plain" onClick={() => setRange(null)}>
          {text.replay.cancel}
        </button>
        {children}
      </div>
    </div>
  );
}
