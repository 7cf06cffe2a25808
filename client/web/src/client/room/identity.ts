import type { Identity } from "../core/api.ts";
import { claimsOf, isGuest } from "../core/api.ts";
import { clearStored, readStored, store } from "./storage.ts";

const key = "rotunda.identity";
const nameKey = "rotunda.name";
const unnamedKey = "rotunda.unnamed";
const ownerKey = "rotunda.owner";
/** The value of this key changes whenever the browser's user leaves, which notifies the other tabs. */
export const signedOutKey = "rotunda.signedOut";

/** accountPrefix starts the ID of a user who has signed in at the identity provider. */
export const accountPrefix = "o_";

/** Seconds before its end from which a token is no longer used: nobody should fall out of a room they just joined. */
const marginSeconds = 60;

/** expired reports whether a token has expired, or is about to. */
export function expired(token: string, now: number): boolean {
  const { expires } = claimsOf(token);
  return expires !== 0 && expires - marginSeconds < now / 1000;
}

/** requireLogin makes the identity provider authenticate the next user who signs in, although it may still have a session. The node deletes the cookie. */
export function requireLogin(): void {
  try {
    document.cookie = "rotunda_signed_out=1; path=/v1/sign-in; max-age=31536000; samesite=lax";
  } catch {
    // without cookies, nobody can sign in
  }
}

/**
 * Identities keeps who this person is, across visits. A token that came in a room's link belongs to that room alone and goes
 * before the general one there. Storage may be forbidden (private windows); then it lasts as long as the page.
 *
 * Everything that the browser stores belongs to its owner, the user of the general identity. It is deleted when that user signs out or
 * another one signs in. The first owner inherits what was stored without one.
 */
export class Identities {
  /**
   * load answers who the person is in a room, or in the lobby where room is null. Tokens that have expired by now are not answered;
   * where a node has not told the time yet, now is null, and all are: it is for the node to say. A guest's general token is returned even if it has
   * expired, because it is renewed before its next use.
   */
  load(room: string | null, now: number | null): Identity | undefined {
    return (room !== null && this.#read(`${key}.${room}`, now)) || this.#read(key, now) || undefined;
  }

  /** owner is the user whose data the browser stores, even after their token has expired. It is "" if there is none. */
  get owner(): string {
    return readStored(ownerKey) ?? this.#read(key, null)?.user ?? "";
  }

  /** keep stores the general identity. If it replaces another user, only the keys of the open room stay. */
  keep(identity: Identity, room: string | null = null): void {
    this.#own(identity.user, room);
    store(key, JSON.stringify(identity));
    store(nameKey, identity.name);
  }

  /** keepIn stores an identity for one room. */
  keepIn(room: string, identity: Identity): void {
    store(`${key}.${room}`, JSON.stringify(identity));
  }

  /** rename keeps another name for an identity that there is, where it is kept already. */
  rename(room: string | null, identity: Identity): void {
    const at = room !== null && readStored(`${key}.${room}`) !== null ? `${key}.${room}` : key;
    if (identity.name !== this.#read(at, null)?.name) store(unnamedKey, null);
    store(at, JSON.stringify(identity));
    store(nameKey, identity.name);
  }

  /** unnamed is the user who has a default name, because they have not been asked for one yet. It is null if there is none. */
  get unnamed(): string | null {
    return readStored(unnamedKey);
  }

  set unnamed(user: string | null) {
    store(unnamedKey, user);
  }

  /** accept takes the token of a link. It answers undefined for one that says nothing about a person. */
  accept(room: string | null, token: string): Identity | undefined {
    const { user, name } = claimsOf(token);
    if (user === "") return undefined;
    const identity = { user, name: name || user, token };
    if (room === null) this.#own(user, null);
    store(room === null ? key : `${key}.${room}`, JSON.stringify(identity));
    return identity;
  }

  /** drop forgets an identity that a node no longer takes. The name stays, to be offered again. */
  drop(room: string | null): void {
    this.#own(this.owner, null); // an earlier release stored no owner
    if (room !== null && readStored(`${key}.${room}`) !== null) store(`${key}.${room}`, null);
    else store(key, null);
  }

  /** signOut deletes everything about the user. */
  signOut(): void {
    this.#clear(null);
    requireLogin();
  }

  #own(user: string, room: string | null): void {
    if (this.owner !== "" && this.owner !== user) this.#clear(room);
    store(ownerKey, user || null);
  }

  #clear(room: string | null): void {
    clearStored([`rotunda.invitation.${room}`, `rotunda.key.${room}`]);
    store(signedOutKey, String(Date.now()));
  }

  /** name is what the person was called the last time, or "". */
  get name(): string {
    return readStored(nameKey) ?? "";
  }

  set name(name: string) {
    store(nameKey, name);
  }

  #read(at: string, now: number | null): Identity | undefined {
    try {
      const value = JSON.parse(readStored(at) ?? "null") as Partial<Identity> | null;
      if (typeof value?.user !== "string" || typeof value.name !== "string" || typeof value.token !== "string") return undefined;
      if (now !== null && expired(value.token, now) && !(at === key && isGuest(value.user))) return undefined;
      return { user: value.user, name: value.name, token: value.token };
    } catch {
      return undefined;
    }
  }
}
