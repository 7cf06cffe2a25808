// On HTTP/1.1, all tabs of a browser share six connections to a node. Each open stream holds a shared Web Lock, so that the tabs can count
// their streams. A stream that exceeds the budget is closed soon and opened again later, which leaves connections for commands.

const checkMs = 500;

/**
 * budgetStream counts a stream until signal aborts, and calls close if the node has more than max streams. Feeds have priority: they
 * count only other feeds, and only once. Without Web Locks, it does nothing.
 */
export async function budgetStream({ url }: Response, kind: "feed" | "", max: number, signal: AbortSignal, close: () => void): Promise<void> {
  try {
    const node = `${new URL(url).origin}/`;
    const requests = performance.getEntriesByType("resource") as PerformanceResourceTiming[];
    if (/^h\d/.test(requests.findLast(({ name, nextHopProtocol }) => name.startsWith(node) && nextHopProtocol)?.nextHopProtocol ?? "")) return;
    const check = async () => {
      const { held } = await navigator.locks.query();
      if (signal.aborted) return;
      if (held!.filter(({ name }) => name!.startsWith(node + kind)).length > max) close();
      else if (!kind) setTimeout(check, checkMs);
    };
    await navigator.locks.request(node + kind, { mode: "shared" }, () => {
      setTimeout(check, checkMs);
      return signal.aborted || new Promise((release) => signal.addEventListener("abort", release));
    });
  } catch {
    // insecure pages and sandboxed frames have no locks
  }
}
