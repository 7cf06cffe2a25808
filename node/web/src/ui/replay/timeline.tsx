import type { JSX, TargetedKeyboardEvent, TargetedPointerEvent } from "preact";
import { useMemo, useRef } from "preact/hooks";
import type { Recorded, Span } from "../../client/core/recorded.ts";
import { moved, stepSeconds, trimMin } from "../../client/core/timeline.ts";
import { span, text } from "../../text/text.ts";

interface Props {
  recorded: Recorded;
  pins: ReadonlyArray<{ from: number }>;
  position: number;
  seek: (position: number) => void;
  range: Span | null; // the part to keep or to share, while it is being chosen
  setRange: (range: Span) => void;
  labels: Record<keyof Span, string>; // of the handles
}

/** Timeline is the seek bar. It marks chapters and pins. While a range is being chosen, it shows the speech and two handles. */
export function Timeline({ recorded, pins, position, seek, range, setRange, labels }: Props): JSX.Element {
  const { duration, chapters, turns } = recorded;
  const percent = (seconds: number) => `${(100 * seconds) / (duration || 1)}%`;
  const speech = useMemo(() => turns.map(({ from, until }) => `M${from} 1H${until}V3H${from}Z`).join(""), [turns]);
  const handle = (end: keyof Span, kept: Span) => {
    const move = (to: number) => {
      const next = moved(kept, end, to, duration);
      setRange(next);
      seek(next[end]);
    };
    const limits = end === "from" ? { min: 0, max: kept.until - trimMin } : { min: kept.from + trimMin, max: duration };
    return <Handle end={end} label={labels[end]} value={kept[end]} left={percent(kept[end])} duration={duration} move={move} {...limits} />;
  };
  return (
    <div class={range ? "timeline trimming" : "timeline"} dir="ltr">
      <div class="timeline-track" aria-hidden="true">
        {range ? (
          <svg viewBox={`0 0 ${duration} 4`} preserveAspectRatio="none">
            <path d={speech} />
          </svg>
        ) : (
          <span class="timeline-played" style={{ width: percent(position) }} />
        )}
        {chapters.map(({ from }) => from > 0 && <span key={from} class="timeline-chapter" style={{ left: percent(from) }} />)}
        {range && <span class="timeline-kept" style={{ left: percent(range.from), width: percent(range.until - range.from) }} />}
      </div>
      {!range && pins.map(({ from }, i) => <span key={i} class="timeline-pin" style={{ left: percent(from) }} />)}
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
      {range && handle("from", range)}
      {range && handle("until", range)}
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
  duration: number;
  move: (to: number) => void;
}

/** Handle is one end of the range. It follows the ARIA slider pattern; Shift makes the arrow keys take large steps. */
function Handle({ end, label, value, min, max, left, duration, move }: HandleProps): JSX.Element {
  const grabbed = useRef({ x: 0, value: 0 });
  const grab = (event: TargetedPointerEvent<HTMLElement>) => {
    event.currentTarget.setPointerCapture(event.pointerId);
    grabbed.current = { x: event.clientX, value };
  };
  const drag = ({ currentTarget: handle, pointerId, clientX }: TargetedPointerEvent<HTMLElement>) => {
    const width = handle.parentElement?.clientWidth;
    if (width && handle.hasPointerCapture(pointerId)) move(grabbed.current.value + ((clientX - grabbed.current.x) / width) * duration);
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
      onKeyDown={pressed}
    />
  );
}
