import type { JSX, TargetedKeyboardEvent, TargetedPointerEvent } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { zoomTo } from "../../client/core/cutting.ts";
import type { Recorded, Span } from "../../client/core/recorded.ts";
import { clamp, moved, stepSeconds, trimMin } from "../../client/core/timeline.ts";
import { span, text } from "../../text/text.ts";

interface Props {
  recorded: Recorded;
  pins: ReadonlyArray<{ from: number }>;
  position: number;
  seek: (position: number) => void;
  range: Span | null; // the part to keep, cut or share, while it is being chosen
}

/** Timeline is the seek bar of the whole recording. It marks chapters, pins and the chosen range. */
export function Timeline({ recorded: { duration, chapters }, pins, position, seek, range }: Props): JSX.Element {
  const percent = (seconds: number) => `${(100 * seconds) / (duration || 1)}%`;
  return (
    <div class="timeline" dir="ltr">
      <div class="timeline-track" aria-hidden="true">
        {range ? (
          <span class="timeline-range" style={{ left: percent(range.from), width: percent(range.until - range.from) }} />
        ) : (
          <span class="timeline-played" style={{ width: percent(position) }} />
        )}
        {chapters.map(({ from }) => from > 0 && <span key={from} class="timeline-chapter" style={{ left: percent(from) }} />)}
      </div>
      {pins.map(({ from }, i) => (
        <span key={i} class="timeline-pin" style={{ left: percent(from) }} />
      ))}
      <input
        class="timeline-seek"
        type="range"
        min={0}
        max={duration}
        step="any"
        value={position}
        aria-label={text.replay.position}
        aria-valuetext={text.replay.positionOf({ position: span(position), length: span(duration) })}
        onInput={(event) => seek(event.currentTarget.valueAsNumber)}
      />
    </div>
  );
}

interface ZoomProps {
  recorded: Recorded;
  position: number;
  seek: (position: number) => void;
  range: Span;
  setRange: (range: Span) => void;
  labels: Record<keyof Span, string>; // of the handles
}

/** Zoom shows the speech around a range, and the range's two handles. Its scale follows the range, except while a handle is dragged. */
export function Zoom({ recorded: { duration, turns }, position, seek, range, setRange, labels }: ZoomProps): JSX.Element {
  const [frozen, freeze] = useState<Span | null>(null);
  const shown = frozen ?? zoomTo(range, duration);
  const width = shown.until - shown.from;
  const percent = (seconds: number) => `${(100 * seconds) / width}%`;
  const speech = useMemo(() => turns.map(({ from, until }) => `M${from} 1.5H${until}V2.5H${from}Z`).join(""), [turns]);
  const handle = (end: keyof Span) => {
    const move = (to: number) => {
      const next = moved(range, end, frozen ? clamp(to, frozen.from, frozen.until) : to, duration);
      setRange(next);
      seek(next[end]);
    };
    const limits = end === "from" ? { min: 0, max: range.until - trimMin } : { min: range.from + trimMin, max: duration };
    const left = percent(range[end] - shown.from);
    return <Handle {...{ end, left, width, duration, move }} label={labels[end]} value={range[end]} hold={(held) => freeze(held ? shown : null)} {...limits} />;
  };
  return (
    <div class="timeline trimming" dir="ltr">
      <div class="timeline-track" aria-hidden="true">
        <svg viewBox={`${shown.from} 0 ${width} 4`} preserveAspectRatio="none">
          <path d={speech} />
        </svg>
        <span class="timeline-kept" style={{ left: percent(range.from - shown.from), width: percent(range.until - range.from) }} />
        <span class="timeline-position" style={{ left: percent(position - shown.from) }} />
      </div>
      {handle("from")}
      {handle("until")}
    </div>
  );
}

interface HandleProps {
  end: keyof Span;
  label: string;
  value: number;
  min: number;
  max: number;
  left: string;
  width: number; // of the track, in seconds
  duration: number;
  move: (to: number) => void;
  hold: (held: boolean) => void;
}

/** Handle is one end of the range. It follows the ARIA slider pattern; Shift makes the arrow keys take large steps. */
function Handle({ end, label, value, min, max, left, width, duration, move, hold }: HandleProps): JSX.Element {
  const grabbed = useRef({ x: 0, value: 0 });
  const grab = (event: TargetedPointerEvent<HTMLElement>) => {
    event.currentTarget.setPointerCapture(event.pointerId);
    grabbed.current = { x: event.clientX, value };
    hold(true);
  };
  const drag = ({ currentTarget: handle, pointerId, clientX }: TargetedPointerEvent<HTMLElement>) => {
    const pixels = handle.parentElement?.clientWidth;
    if (pixels && handle.hasPointerCapture(pointerId)) move(grabbed.current.value + ((clientX - grabbed.current.x) / pixels) * width);
  };
  const pressed = (event: TargetedKeyboardEvent<HTMLElement>) => {
    const step = event.shiftKey ? stepSeconds : 1;
    const steps: Record<string, number> = {
      ArrowLeft: -step,
      ArrowDown: -step,
      ArrowRight: step,
      ArrowUp: step,
      PageDown: -60,
      PageUp: 60,
      Home: -duration,
      End: duration,
    };
    const by = steps[event.key];
    if (by === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    move(value + by);
  };
  return (
    <span
      class={`timeline-handle ${end}`}
      style={{ left }}
      role="slider"
      tabIndex={0}
      aria-label={label}
      aria-valuemin={Math.round(min)}
      aria-valuemax={Math.round(max)}
      aria-valuenow={Math.round(value)}
      aria-valuetext={span(value)}
      onPointerDown={grab}
      onPointerMove={drag}
      onPointerUp={() => hold(false)}
      onPointerCancel={() => hold(false)}
      onKeyDown={pressed}
    />
  );
}
