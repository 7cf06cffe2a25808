/** fetchCached returns a JSON object from a CDN, or undefined if the CDN does not have it. It bypasses the browser's cache, whose TTL a CDN may raise. */
export const fetchCached = <T>(url: string): Promise<T | undefined> =>
  fetch(url, { cache: "no-store", signal: AbortSignal.timeout(8_000) })
    .then((response) => (response.ok ? (response.json() as Promise<T>) : undefined))
    .catch(() => undefined);
