/** answers reports whether a node serves a file or says that it has none, as opposed to failing. */
export const answers = (url: string): Promise<boolean> =>
  fetch(url, { method: "HEAD", signal: AbortSignal.timeout(10_000) }).then(
    ({ ok, status }) => ok || status === 404,
    () => false,
  );
