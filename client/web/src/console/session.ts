import { Api, claimsOf } from "../client/core/api.ts";
import { Clock } from "../client/core/clock.ts";
import { OperatorApi } from "../client/core/operator.ts";
import { Problem } from "../client/core/problem.ts";
import { Store } from "../client/core/store.ts";
import { accountPrefix, requireLogin } from "../client/room/identity.ts";
import { sentence } from "./format.ts";

/** The token is kept in session storage, so it survives a reload and is gone when the tab closes. */
const storageKey = "rotunda.console.token";
const toastMs = 6_000;

export interface SessionState {
  /** The operator's token, or "" if no one is signed in. */
  token: string;
  /** Whether a sign-in is in progress. */
  pending: boolean;
  /** Why the last sign-in failed or the last session ended, or "". */
  refusal: string;
  /** The result of the last action, or "". */
  toast: string;
  /** Counts completed actions. Screens reload their data when it changes. */
  revision: number;
}

const refusals: Record<string, string> = {
  "expired-token": "The token has expired. Sign in again.",
  "revoked-token": "The token has been revoked. Sign in with a new one.",
  "invalid-token": "The token is not valid for this mesh. Check that you copied all of it.",
  "missing-token": "Enter an operator token.",
  "operator-only": "The token is valid, but it is not an operator's token. Create one with the --operator flag.",
  "banned-everywhere": "The token's user is banned from this mesh.",
};

/** explain describes a failed request. */
export function explain(error: unknown): string {
  if (!(error instanceof Problem)) return "The node does not respond.";
  const limit = /expected length <= (\d+)/.exec(error.message)?.[1];
  if (limit) return `The text is too long. Use at most ${limit} characters.`;
  return sentence(error.message.replace(/: (invalid|not allowed)$/, "")); // the node appends the kind of error to its cause
}

/** tokenIn extracts a token from pasted text: a token, an Authorization header or a console link, possibly quoted or wrapped. */
export function tokenIn(text: string): string {
  return text
    .replace(/^.*(token=|bearer\s)/is, "")
    .replace(/&.*/s, "")
    .replaceAll(/%[\da-f]{2}|[^\w.-]/gi, "")
    .replace(/\.+$/, "");
}

/** ConsoleSession holds the operator's token and the API clients that use it. */
export class ConsoleSession {
  readonly state = new Store<SessionState>({ token: "", pending: false, refusal: "", toast: "", revision: 0 });
  readonly clock = new Clock();
  readonly api = this.#apiFor(() => this.state.value.token);
  readonly publicApi = new Api({ base: () => location.origin, own: location.origin, token: () => undefined });
  #signOutUrl: string | undefined;
  #toastTimer: ReturnType<typeof setTimeout> | undefined;

  /** start resumes the tab's session, and signs in whenever the URL fragment carries credentials. */
  start(): void {
    try {
      this.state.set({ token: sessionStorage.getItem(storageKey) ?? "" });
    } catch {
      // Storage is disabled, so there is no session to resume.
    }
    void this.publicApi.door().then(
      (door) => (this.#signOutUrl = door.signOutUrl),
      () => undefined,
    ); // the next sign-in still asks for a login
    addEventListener("hashchange", () => this.#readFragment());
    this.#readFragment();
  }

  get user(): { user: string; name: string } {
    const { user, name } = claimsOf(this.state.value.token);
    return { user, name: name || user };
  }

  /** linkAt returns the link that continues this session, on the current screen, at the node with the given base URL. */
  linkAt(base: string): URL {
    return new URL(`/console#${new URLSearchParams({ token: this.state.value.token, screen: location.hash.slice(1) })}`, base);
  }

  /** signIn starts a session unless the node refuses the token. */
  async signIn(token: string, messages: Record<string, string> = {}): Promise<void> {
    this.state.set({ token: "", pending: true, refusal: "" });
    try {
      await this.#apiFor(() => token).check();
      this.#setToken(token, "");
    } catch (error) {
      // A temporary failure must not lose the token from a link. The console retries, and ends the session if the token is refused then.
      if (!(error instanceof Problem && error.final)) return this.#setToken(token, "");
      this.#setToken("", messages[error.slug] ?? refusals[error.slug] ?? explain(error));
    }
  }

  /** signOut also opens the identity provider's logout page, if it has one. */
  signOut(): void {
    if (this.user.user.startsWith(accountPrefix) && this.#signOutUrl) window.open(this.#signOutUrl, "_blank", "noopener");
    requireLogin();
    this.#setToken("", "");
  }

  /** failed ends the session if the error means that the token is no longer accepted. */
  failed(error: unknown): void {
    const refusal = error instanceof Problem ? refusals[error.slug] : undefined;
    if (refusal !== undefined) this.#setToken("", refusal);
  }

  /** done announces a completed action and makes the screens reload. */
  done(toast: string): void {
    this.state.set({ toast, revision: this.state.value.revision + 1 });
    clearTimeout(this.#toastTimer);
    this.#toastTimer = setTimeout(() => this.state.set({ toast: "" }), toastMs);
  }

  #apiFor(token: () => string): OperatorApi {
    return new OperatorApi({ base: location.origin, token, clock: this.clock });
  }

  #readFragment(): void {
    const fragment = location.hash.slice(1);
    if (!/^(token=|signed-in$|sign-in-)/.test(fragment)) return;
    const screen = new URLSearchParams(fragment).get("screen");
    history.replaceState(null, "", location.pathname + (screen ? `#${screen}` : ""));
    if (fragment.startsWith("token=")) void this.signIn(tokenIn(fragment));
    else if (fragment === "signed-in") void this.#finishSingleSignOn();
    else this.state.set({ refusal: "Sign-in was not completed. Try again." });
  }

  async #finishSingleSignOn(): Promise<void> {
    this.state.set({ pending: true });
    try {
      const { name, token } = await this.publicApi.signedIn();
      await this.signIn(token, { "operator-only": `You signed in${name && ` as ${name}`}, but that account is not in the operator group.` });
    } catch (error) {
      this.#setToken("", explain(error));
    }
  }

  #setToken(token: string, refusal: string): void {
    try {
      if (token === "") sessionStorage.removeItem(storageKey);
      else sessionStorage.setItem(storageKey, token);
    } catch {
      // Storage is disabled, so the session lasts until the page is reloaded.
    }
    this.state.set({ token, refusal, pending: false, toast: "" });
  }
}
