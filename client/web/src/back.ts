/**
 * BackButton gives the browser's Back to whatever is open on a screen, such as a sheet. While there is a handler, the history has
 * one extra entry for the screen.
 */
export class BackButton {
  readonly #handlers: Array<() => void> = [];
  /** The extra entry, while it is the current one. id marks the entry before it. */
  #extra: { id: number; url: string } | undefined;

  /** intercept makes Back call handler, in preference to earlier handlers, until the returned function is called. */
  intercept(handler: () => void): () => void {
    this.#handlers.push(handler);
    this.#addEntry();
    return () => void this.#handlers.splice(this.#handlers.indexOf(handler), 1);
  }

  /** push adds an entry for another screen. */
  push(url: string): void {
    history[this.#extra ? "replaceState" : "pushState"](null, "", url);
    this.#extra = undefined;
  }

  /** replace changes the URL of the current screen. */
  replace(url: string): void {
    history.replaceState(null, "", url);
    if (this.#extra) this.#extra.url = url;
  }

  /** popped handles a popstate event, and reports whether the screen has stayed the same. */
  popped(state: unknown): boolean {
    const extra = this.#extra;
    this.#extra = undefined;
    if (extra === undefined || extra.id !== state) return false;
    history.replaceState(null, "", extra.url);
    const handler = this.#handlers.at(-1);
    if (!handler)
      history.back(); // the entry has outlived its sheet
    else {
      handler();
      setTimeout(() => this.#handlers.length > 0 && this.#addEntry()); // after the next render
    }
    return true;
  }

  #addEntry(): void {
    if (this.#extra) return;
    this.#extra = { id: Math.random(), url: location.href };
    history.replaceState(this.#extra.id, "");
    history.pushState(null, "");
  }
}
