import { useEffect } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import type { Activity } from "../../client/room/activity.ts";

/** useRings sets the CSS variable --loudness on each tile in list. It does not render, because loudness changes 20 times a second. */
export function useRings(loudness: Activity["loudness"], view: View, list: { current: HTMLElement | null }): void {
  useEffect(() => {
    const draw = () => {
      for (const tile of list.current?.querySelectorAll<HTMLElement>("[data-user]") ?? []) {
        const ssrc = view.participants[tile.dataset.user ?? ""]?.ssrc ?? 0;
        tile.style.setProperty("--loudness", String(loudness.value.bySsrc.get(ssrc) ?? 0));
      }
    };
    draw();
    return loudness.subscribe(draw);
  }, [loudness, view, list]);
}
