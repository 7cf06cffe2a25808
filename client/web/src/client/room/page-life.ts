/** PageEvents are the changes of the page and its network that affect connections. */
export interface PageEvents {
  /** Called when a failed connection is worth retrying at once. */
  reachable: () => void;
  /** Called when an open connection may be dead without an error: after a change between Wi-Fi and mobile data, or after a freeze. */
  stale: () => void;
  /** Called when the page enters the back/forward cache. */
  cached: () => void;
  restored: () => void;
  unloaded: () => void;
}

/** watchPage reports the events until the returned function is called. */
export function watchPage(events: PageEvents): () => void {
  const watching = new AbortController();
  const options = { signal: watching.signal };
  const { connection } = navigator as { connection?: EventTarget & { type?: string } };
  let type = connection?.type;
  const networkChanged = () => {
    if (connection?.type === type) return; // only an estimate of its speed has changed
    type = connection?.type;
    if (type !== "none") events.stale();
  };
  connection?.addEventListener("change", networkChanged, options);
  document.addEventListener("resume", events.stale, options);
  document.addEventListener("visibilitychange", () => document.visibilityState === "hidden" || events.reachable(), options);
  window.addEventListener("online", events.reachable, options);
  window.addEventListener("pagehide", ({ persisted }) => (persisted ? events.cached() : events.unloaded()), options);
  window.addEventListener("pageshow", ({ persisted }) => persisted && events.restored(), options);
  return () => watching.abort();
}
