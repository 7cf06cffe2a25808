// The build replaces each dynamic import of the page and the embed with a call of importPart, so that start-cdn.ts can choose its source.

declare global {
  /** importPart imports the module with the given absolute path. */
  var importPart: ((path: string) => Promise<object>) | undefined;
}

globalThis.importPart ??= (path) => import(path) as Promise<object>;

export {};
