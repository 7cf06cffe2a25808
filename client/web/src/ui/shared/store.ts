import { useLayoutEffect, useReducer, useRef } from "preact/hooks";
import type { Store } from "../../client/core/store.ts";

/** useStore returns a store's value, or the part of it that select returns, and renders again when that changes. */
export function useStore<T extends object>(store: Store<T>): T;
export function useStore<T extends object, Part>(store: Store<T>, select: (value: T) => Part): Part;
export function useStore<T extends object>(store: Store<T>, select: (value: T) => unknown = (value) => value): unknown {
  const [, render] = useReducer((n: number) => n + 1, 0);
  const value = select(store.value);
  const latest = useRef({ select, value });
  latest.current = { select, value };
  useLayoutEffect(() => {
    const check = () => Object.is(latest.current.select(store.value), latest.current.value) || render(undefined);
    check(); // the store may have changed since the render
    return store.subscribe(check);
  }, [store]);
  return value;
}
