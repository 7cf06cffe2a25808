import type { RefObject } from "preact";
import { useEffect, useReducer, useRef } from "preact/hooks";
import { keepOrder } from "../../client/core/stage-order.ts";

/** A list stays still for this long after a touch. */
const touchMs = 2_000;
const lookMs = 500;

let touch: { target: EventTarget | null; at: number } = { target: null, at: 0 };
for (const type of ["pointerdown", "touchmove", "touchend"]) {
  addEventListener(type, ({ target }) => (touch = { target, at: performance.now() }), { capture: true, passive: true });
}

/** inUse reports whether a finger, the mouse or the keyboard is on a list. */
export function inUse(list: HTMLElement | null): boolean {
  if (!list) return false;
  const touched = touch.target instanceof Node && list.contains(touch.target) && performance.now() - touch.at < touchMs;
  return touched || list.querySelector(":focus-visible") !== null || (matchMedia("(hover: hover)").matches && list.matches(":hover"));
}

/** useStill returns users in the order in which they first appeared. While the list is in use, no user is removed from it. */
export function useStill<T extends { user: string }>(users: readonly T[], list: RefObject<HTMLElement | null>): T[] {
  const shown = useRef<T[]>([]);
  const [, render] = useReducer((n: number) => n + 1, 0);
  shown.current = keepOrder(shown.current, users, inUse(list.current));
  const outdated = shown.current.some(({ user }) => !users.some((each) => each.user === user));
  useEffect(() => {
    if (!outdated) return;
    const timer = setInterval(() => render(undefined), lookMs);
    return () => clearInterval(timer);
  }, [outdated]);
  return shown.current;
}
