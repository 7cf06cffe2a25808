import type { RefObject } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";

/**
 * useBottomBar returns a ref for the bar at the bottom of the screen, and keeps its height in the CSS property --bottom-bar. The styles
 * use it to keep notes and the focused control above the bar, whose height depends on its contents and on the user's font size.
 */
export function useBottomBar(): RefObject<HTMLElement | null> {
  const bar = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const { style } = document.documentElement;
    const element = bar.current!;
    const observer = new ResizeObserver(() => style.setProperty("--bottom-bar", `${element.clientHeight}px`));
    observer.observe(element, { box: "border-box" });
    return () => {
      observer.disconnect();
      style.removeProperty("--bottom-bar");
    };
  }, []);
  return bar;
}
