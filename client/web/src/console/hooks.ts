import type { RefObject } from "preact";
import { createContext } from "preact";
import { useContext, useEffect, useLayoutEffect, useReducer, useRef, useState } from "preact/hooks";
import { useStore } from "../ui/shared/store.ts";
import type { ConsoleSession, SessionState } from "./session.ts";

export const SessionContext = createContext<ConsoleSession | null>(null);

export function useSession(): ConsoleSession {
  const session = useContext(SessionContext);
  if (!session) throw new Error("no ConsoleSession above this component");
  return session;
}

/** useSessionState returns the session's state, and renders again when it changes. */
export function useSessionState(): SessionState {
  return useStore(useSession().state);
}

/** Polled is the latest result of a repeated request. After a failure, data is still that of the last success. */
export interface Polled<T> {
  data?: T;
  /** When data arrived, in ms since the Unix epoch on the node's clock. */
  at?: number;
  error?: unknown;
}

/**
 * usePoll calls load now, then intervalMs after each response, and after each of the operator's actions. It pauses while the
 * tab is hidden. A change of key discards the data, and a change of refresh only reloads it.
 */
export function usePoll<T>(key: string, intervalMs: number, load: () => Promise<T>, refresh: unknown = null): Polled<T> {
  const session = useSession();
  const { revision } = useSessionState();
  const [result, setResult] = useState<Polled<T> & { key: string }>({ key });
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let latest = 0; // only the response to the latest request is used
    const poll = async () => {
      clearTimeout(timer);
      const request = ++latest;
      try {
        const data = await load();
        if (request !== latest) return;
        setResult({ key, data, at: session.clock.now });
      } catch (error) {
        if (request !== latest) return;
        session.failed(error);
        setResult((last) => ({ ...(last.key === key ? last : { key }), error }));
      }
      timer = setTimeout(pollIfVisible, intervalMs);
    };
    const pollIfVisible = () => void (document.hidden || poll());
    document.addEventListener("visibilitychange", pollIfVisible);
    void poll();
    return () => {
      latest++;
      clearTimeout(timer);
      document.removeEventListener("visibilitychange", pollIfVisible);
    };
  }, [key, revision, refresh]);
  return result.key === key ? result : {};
}

/** useHash returns the URL fragment, which selects the screen. */
export function useHash(): string {
  const [, render] = useReducer((n: number) => n + 1, 0);
  useLayoutEffect(() => {
    const changed = () => render(undefined);
    addEventListener("hashchange", changed);
    return () => removeEventListener("hashchange", changed);
  }, []);
  return location.hash;
}

/** useWidth returns a ref and the width of its element, which is 0 until the element is laid out. */
export function useWidth(): [RefObject<HTMLDivElement | null>, number] {
  const ref = useRef<HTMLDivElement>(null);
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = ref.current;
    if (!element) return;
    let frame = 0;
    // The new width changes the element's height, so it is applied in the next frame to avoid a loop in the observer.
    const observer = new ResizeObserver(() => (frame = requestAnimationFrame(() => setWidth(element.clientWidth))));
    observer.observe(element);
    setWidth(element.clientWidth);
    return () => {
      observer.disconnect();
      cancelAnimationFrame(frame);
    };
  }, []);
  return [ref, width];
}
