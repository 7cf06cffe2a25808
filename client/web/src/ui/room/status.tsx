import type { ComponentChildren, JSX } from "preact";
import { moderates } from "../../client/core/view.ts";
import { text } from "../../text/text.ts";
import { useLater } from "../shared/hooks.ts";
import { icon, Lock } from "../shared/icons.tsx";
import type { StatusProps } from "./sheets.ts";

const Format = icon("M4.5 5.5h15v10.5h-8l-4 3.5V16h-3Z");

/**
 * Status is the row of chips under the title. Whatever is switched on in a room gets a chip here, and a sheet with its details
 * and controls. It must not add a row above the stage.
 */
export function Status(props: StatusProps): JSX.Element {
  const { view, open } = props;
  const { mode } = view;
  const wanted = view.recording ?? view.raid ?? view.bots ?? view.questions ?? view.interpretation ?? view.captions?.recognizer;
  const more = useLater(!!wanted || moderates(props.session.role), () => import("./chips.tsx"));
  return (
    <div class="chips" role="group" aria-label={text.room.status}>
      {more && <more.Chips {...props} />}
      {view.locked && <Chip kind="lock" icon={<Lock />} label={text.room.locked} onClick={() => open({ is: "locked" })} />}
      {((mode === "qa" && (view.questions?.policy ?? "off") === "off") || mode === "lecture" || mode === "rotation") && (
        <Chip kind="mode" icon={<Format />} label={text.modeChips[mode]} onClick={() => open({ is: "mode" })} />
      )}
    </div>
  );
}

/** Chip names one fact about the room. detail is for tooltips and screen readers. */
export function Chip(props: { kind: string; icon: ComponentChildren; label: string; detail?: string; onClick: () => void }): JSX.Element {
  const { kind, label, detail, onClick } = props;
  return (
    <button type="button" class={`chip ${kind}`} aria-haspopup="dialog" title={detail ?? label} onClick={onClick}>
      <span class="chip-body">
        {props.icon}
        <bdi>{label}</bdi>
      </span>
      {detail && <span class="hidden">: {detail}</span>}
    </button>
  );
}
