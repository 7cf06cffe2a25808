/**
 * anySignal returns a signal that aborts with the first of signals.
 * The listeners remain until then. It replaces AbortSignal.any, which Safari lacks before 17.4.
 */
export function anySignal(...signals: AbortSignal[]): AbortSignal {
  const any = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) any.abort(signal.reason);
    else signal.addEventListener("abort", () => any.abort(signal.reason), { signal: any.signal });
  }
  return any.signal;
}
