import { createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";
import type { App } from "../../app.ts";
import { Store } from "../../client/core/store.ts";
import { withoutMarks } from "../../text/marks.ts";
import { loadAllText, text } from "../../text/text.ts";
import { useStore } from "./store.ts";

export { useStore };

/** AppContext carries the page's services to every component. */
export const AppContext = createContext<App | null>(null);

export function useApp(): App {
  const app = useContext(AppContext);
  if (!app) throw new Error("no App above this component");
  return app;
}

/** useBusy is a button's own waiting state: run does the work once, and busy is true until it is done. */
export function useBusy(): [busy: boolean, run: (work: () => Promise<unknown>) => Promise<boolean>] {
  const app = useApp();
  const [busy, setBusy] = useState(false);
  const here = useRef(true);
  useEffect(() => {
    here.current = true;
    return () => {
      here.current = false;
    };
  }, []);
  const run = async (work: () => Promise<unknown>): Promise<boolean> => {
    setBusy(true);
    const done = await app.attempt(work);
    if (here.current) setBusy(false);
    return done;
  };
  return [busy, run];
}

/** useBack makes the browser's Back button call handler instead of leaving the screen, unless handler is false. */
export function useBack(handler: (() => void) | false): void {
  const { back } = useApp();
  const latest = useRef(handler);
  latest.current = handler;
  useEffect(() => (handler ? back.intercept(() => latest.current && latest.current()) : undefined), [!handler]);
}

/** useTitle names the page, which is what a screen reader says on arrival. */
export function useTitle(title: string): void {
  useEffect(() => {
    document.title = withoutMarks(title);
  }, [title]);
}

/** useNow is the time by the node's clock, and has what shows it drawn again at least every interval milliseconds. */
export function useNow(interval: number): number {
  const { clock } = useApp();
  const [, draw] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => draw((n) => n + 1), interval);
    return () => clearInterval(timer);
  }, [interval]);
  return clock.now;
}

/** prefetching is true once parts may load before they are wanted. In a live room, that is after the first audio. */
export const prefetching = new Store({ on: false });

/** useLater returns an on-demand part, or null until it has loaded. If a prefetch fails, it tries again when the part is wanted or the network returns. */
export function useLater<T>(wanted: boolean, load: () => Promise<T>): T | null {
  const app = useApp();
  const [part, setPart] = useState<T | null>(null);
  const { on } = useStore(prefetching);
  useEffect(() => {
    if (part || !(wanted || on)) return;
    const attempt = () =>
      void Promise.all([load(), loadAllText()]).then(
        ([came]) => setPart(() => came),
        (error: unknown) => wanted && app.trouble(error),
      );
    attempt();
    addEventListener("online", attempt);
    return () => removeEventListener("online", attempt);
  }, [wanted, wanted || on, !part]);
  return part;
}

/** useAnnouncement gives words to screen readers when they appear, and again whenever subject changes. */
export function useAnnouncement(words: string, subject: unknown = words): void {
  const app = useApp();
  useEffect(() => {
    if (words === "") return undefined;
    app.say(words);
    return () => app.unsay(words);
  }, [words === "", subject]);
}

/** useCopy returns a function that copies a link, or shows it if the browser forbids that. The note ends with the warning, if there is one. */
export function useCopy(warning = "", done = text.share.copied): (link: string) => Promise<void> {
  const app = useApp();
  return async (link) => {
    try {
      await navigator.clipboard.writeText(link);
      app.note(`${done} ${warning}`.trim());
    } catch {
      app.note(`${link} ${warning}`.trim()); // then at least it can be read
    }
  };
}

/** useMedia reports whether a media query matches. */
export function useMedia(query: string): boolean {
  const [, render] = useState({});
  useEffect(() => {
    const media = matchMedia(query);
    media.onchange = () => render({});
    return () => void (media.onchange = null);
  }, [query]);
  return matchMedia(query).matches;
}
