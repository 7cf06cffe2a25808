import { BackButton } from "./back.ts";
import type { Door, Identity, Profile } from "./client/core/api.ts";
import { claimsOf, isGuest } from "./client/core/api.ts";
import { fetchCached } from "./client/core/cached.ts";
import { Clock } from "./client/core/clock.ts";
import { PageApi } from "./client/core/page-api.ts";
import type { Place } from "./client/core/place.ts";
import { isPrivate, placeOf, repaired, signInOf, withoutKey, withoutSignIn, withoutToken } from "./client/core/place.ts";
import { inTurn, Problem, unavailable } from "./client/core/problem.ts";
import { Route } from "./client/core/route.ts";
import { Store } from "./client/core/store.ts";
import { Trust } from "./client/core/trust.ts";
import { Writes } from "./client/core/writes.ts";
import { BackgroundRoom } from "./client/room/background.ts";
import { withEarlyRequests } from "./client/room/early-requests.ts";
import { accountPrefix, expired, Identities, requireLogin, signedOutKey } from "./client/room/identity.ts";
import { invitationTo, keepInvitation, loadInvitation, tryInvitation } from "./client/room/invitations.ts";
import { rememberLanguage } from "./client/room/language-choice.ts";
import { keepKey, loadKey } from "./client/room/links.ts";
import type { Lobby } from "./client/room/lobby.ts";
import { OpenRoom } from "./client/room/open-room.ts";
import { Profiles } from "./client/room/profiles.ts";
import { renewGuest, renewing, watchingRevocation } from "./client/room/renewal.ts";
import type { Session } from "./client/room/session.ts";
import { loadSettings } from "./client/room/settings.ts";
import { clearStored, whenCleared } from "./client/room/storage.ts";
import { storedParticipation } from "./client/room/stored-participation.ts";
import type { Language } from "./text/catalogue.ts";
import { explain } from "./text/explain.ts";
import { hostLinkPrefix, linkExpiry } from "./text/link-expiry.ts";
import { tell } from "./text/tell.ts";
import { chosenElsewhere, language, remember, speak, text } from "./text/text.ts";
import { markField } from "./ui/shared/field-error.ts";

/** What comes in this long after each other is said together by the live region. */
const announceMs = 700;
/** Most sentences said together: a reader must not talk over the room for a minute. */
const announceMax = 3;
/** The least time between two attempts to make an anonymous listener a guest. */
const guestRetryMs = 3_000;

/** What somebody is told of a room that they only hear: what is about them, who asks them for a place on stage, and the end. */
const aside = /^(you|raised|ended|link-revoked)/;

/** A note is a short text at the edge of the screen. */
export interface Note {
  id: number;
  text: string;
  trouble: boolean;
}

/** AppState is what belongs to the page and not to one room. */
export interface AppState {
  place: Place;
  identity: Identity | undefined;
  door: Door | undefined; // not known yet, or a node that does not say
  notes: readonly Note[];
  announcement: string;
  language: Language; // of all that is said; whoever shows words draws again when it changes
  visit: number; // changes when the user becomes known after a screen has loaded, which then loads again
  handoff: { from: string; to: string; listeners: number } | null; // an ended room whose host sends its listeners to another
  created: string | null; // a room this person opened just now, to be entered without another tap
  renaming: boolean; // the user is entering another name, and keeps their identity until they submit it
  askName: boolean; // the user has just signed in with an account that has no name
  recoveryKey: string; // the replacement of a signed-out guest's key, while it is shown
}

/** App holds what every screen needs: who, where, which node, and a way to say something. */
export class App {
  readonly state: Store<AppState>;
  readonly route = new Route(location.origin, placeOf(location.href).pin);
  /** cdn is the base URL of the CDN that has served the page's files because the mesh was full, or "". */
  readonly cdn = document.querySelector<HTMLMetaElement>("meta[name=cdn]")?.content ?? "";
  readonly clock = new Clock();
  readonly back = new BackButton();
  readonly api: PageApi;
  readonly profiles: Profiles;
  lobby: Lobby | undefined; // created by lobbyOf, which loads on demand
  readonly #writes = new Writes();
  readonly #trust = new Trust(this.route.own, (token, room) => this.#renewed(token, room));
  readonly background = new BackgroundRoom((news) => aside.test(news.is) && this.note(tell(news)));
  /** What people are called whom this page has met, by user id: an invitation names nobody. */
  readonly names = new Map<string, string>();
  /** A link asked for a microphone without filters; that holds for the whole visit. */
  raw = false;
  /** The room that the user has started on this page. There, one tap opens the microphone and unmutes. */
  started = "";
  readonly #identities = new Identities();
  #adopted: Profile | undefined; // the latest copy of the user's own profile
  readonly #arrival = placeOf(location.href);
  #notes = 0;
  #renewing = false;
  #resuming: Promise<void> | undefined;
  #unsaid: string[] = [];
  #saying: ReturnType<typeof setTimeout> | undefined;

  constructor() {
    const place = placeOf(location.href);
    this.state = new Store<AppState>({
      place, identity: undefined, door: undefined, notes: [], announcement: "", language, visit: 0, handoff: null, created: null, renaming: false, recoveryKey: "",
      askName: false,
    });
    this.api = this.#apiFor(() => this.state.value.identity);
    this.profiles = new Profiles(this.api);
    whenCleared.add(() => {
      this.background.stop();
      this.names.clear();
      import("./notifications.ts").then((part) => part.notificationsOf(this), () => undefined); // after a failure, the next visit deletes the follows
    });
    this.#arrive();
    void this.#knock();
    window.addEventListener("popstate", ({ state }) => this.back.popped(state) || this.#arrive());
    window.addEventListener("storage", ({ key }) => {
      if (key !== signedOutKey) return;
      clearStored([], true);
      location.reload();
    });
    document.addEventListener("visibilitychange", () => document.hidden || this.cdn || this.#checkName());
    this.profiles.store.subscribe(() => this.#adoptName());
    chosenElsewhere((next) => void this.attempt(() => this.#speakHere(next)));
  }

  /** go shows another place without loading the page again, so that the tap that led there still counts. replace omits this place from the history. */
  go(path: string, created: string | null = null, replace = false): void {
    if (location.pathname === "/" && this.lobby) this.lobby.scrolled = window.scrollY;
    if (replace) this.back.replace(path);
    else this.back.push(path);
    this.state.set({ created });
    this.#arrive();
    window.scrollTo(0, 0);
  }

  /** identityIn is who the person is in a room, also while another screen is shown: a personal link is good for its room only. */
  identityIn(room: string): Identity | undefined {
    const { place, identity } = this.state.value;
    return place.room === room ? identity : this.#identities.load(room, this.clock.now);
  }

  /** apiIn speaks for that person. */
  apiIn(room: string): PageApi {
    return this.#apiFor(() => this.identityIn(room));
  }

  /** enter makes the room that a screen is to show. */
  enter(room: string): OpenRoom {
    const arrival = this.#arrival;
    const identify = async () => this.identityIn(room) ?? (entered.shown.value.joined && this.identify(this.lastName));
    const entered: OpenRoom = new OpenRoom({
      room,
      cdn: room === arrival.room && !arrival.key && !arrival.token ? this.cdn : "",
      api: this.apiIn(room),
      route: this.route,
      settings: loadSettings(this.raw),
      askBeforeUpload: true,
      participation: storedParticipation(room, () => this.identityIn(room)?.user),
      auth: { identity: () => this.identityIn(room), identify, renew: () => this.renew(), renewed: (token) => this.#renewed(token, room) },
    });
    rememberLanguage(entered, room);
    entered.on("news", (news) => {
      if (news.is === "ended" && news.next && entered.shown.value.joined) this.state.set({ handoff: { from: room, to: news.next, listeners: entered.presence.value.listeners } });
      this.background.news(news);
    });
    entered.on("error", (error) => this.trouble(error));
    return entered;
  }

  #apiFor(who: () => Identity | undefined): PageApi {
    const token = () => who()?.token;
    return new PageApi({ base: () => this.route.base, own: this.route.own, key: (room) => this.#keyTo(room), token, clock: this.clock, writes: this.#writes, trust: this.#trust, fetch: renewing(token, this.clock, () => this.#resume(), this.#send) });
  }

  /** send is like fetch, and signs out an account or a host with a link whose token has been revoked. A guest's cookies are checked by resume. */
  readonly #send = watchingRevocation(withEarlyRequests(this.#trust.fetch), (revoked) => {
    const { user = "", token } = this.#identities.load(null, null) ?? {};
    if (revoked === token && (user.startsWith(accountPrefix) || user.startsWith(hostLinkPrefix))) this.#signedOutElsewhere();
  });

  /** resume gets a new token for the guest that the browser's cookies identify. Concurrent calls share one request. */
  #resume(): Promise<void> {
    const before = this.#identities.load(null, null);
    return (this.#resuming ??= renewGuest(before?.name)
      .then((guest) => {
        if (this.#identities.load(null, null)?.user !== before?.user || (this.owner && !isGuest(this.owner))) return; // another user has signed in
        if (guest) this.#identities.keep(guest, this.state.value.place.room);
        else if (guest === null && this.owner) this.#signedOutElsewhere();
        else if ((before && expired(before.token, this.clock.now))) this.#identities.drop(null);
        const { place, identity: shown, visit } = this.state.value;
        const identity = this.#identities.load(place.room, this.clock.now);
        this.state.set({ identity, visit: identity && !shown ? visit + 1 : visit });
      })
      .catch(() => undefined) // the next request tries again
      .finally(() => (this.#resuming = undefined)));
  }

  /** signedOutElsewhere handles a sign-out on another device. The link that is open may be the next user's, so its key stays. */
  #signedOutElsewhere(): void {
    this.signOut();
    const { room, invitation, key } = this.state.value.place;
    if (room !== null && isPrivate(room)) keepInvitation(room, invitation || key);
  }

  /** checkName fetches the user's profile, because they may have changed their name on another device. */
  #checkName(): void {
    const { identity } = this.state.value;
    if (identity) this.profiles.want([identity.user]);
  }

  #adoptName(): void {
    const { identity } = this.state.value;
    const profile = this.profiles.store.value.known.get(identity?.user ?? "");
    if (profile !== this.#adopted && profile?.name && profile.name !== identity?.name) this.renamed(profile.name);
    this.#adopted = profile;
  }

  /** refreshDoor fetches the mesh's options again, because the operator may have changed them since the page loaded. It does not reject. */
  async refreshDoor(): Promise<void> {
    this.state.set({ door: await this.api.door().catch(() => this.state.value.door) });
  }

  /** become signs the page in as another user. */
  become(identity: Identity): void {
    this.#identities.keep(identity, this.state.value.place.room);
    this.state.set({ identity });
  }

  /** owner is the user whose data the browser stores, or "". */
  get owner(): string {
    return this.#identities.owner;
  }

  /** keyTo returns what admits this browser to a private room: the link for speakers while it is in use, or the invitation. */
  #keyTo(room: string): string {
    const { place } = this.state.value;
    return place.room === room ? place.key || invitationTo(room, place.invitation) : loadInvitation(room);
  }

  /** lastName is what the person was called the last time. */
  get lastName(): string {
    return this.unnamed ? "" : this.#identities.name;
  }

  /** unnamed reports whether the user has a default name. They are asked for a real one when they join a room. */
  get unnamed(): boolean {
    return this.#identities.unnamed === this.state.value.identity?.user;
  }

  /** identifyUnnamed makes a stranger a guest with a default name. */
  async identifyUnnamed(name: string): Promise<Identity> {
    const guest = await this.identify(name);
    this.#identities.unnamed = guest.user;
    this.state.set({ identity: { ...guest } }); // so that name fields appear
    return guest;
  }

  /** identify makes the person a guest of that name, unless there is an identity already. Where only accounts come in, it goes there. */
  async identify(name: string): Promise<Identity> {
    if (this.state.value.renaming && !isGuest(this.state.value.identity?.user ?? "")) requireLogin();
    if (this.state.value.renaming) this.forget();
    this.state.set({ renaming: false });
    const { identity, door } = this.state.value;
    if (identity && this.unnamed) {
      this.renamed((await this.api.editProfile({ name: name.trim() })).name ?? name.trim());
      this.#identities.unnamed = null;
    }
    if (identity) return this.state.value.identity ?? identity;
    if (door?.signIn && !door.guests) {
      location.assign(this.signIn);
      return new Promise(() => undefined); // the page is about to go
    }
    const guest = await inTurn(() => this.api.guest(name.trim() || name), () => this.note(text.refused.wait));
    this.become(guest);
    return guest;
  }

  /**
   * identifyListener is like identify. If the node cannot create a guest, like an edge without a core node, the user listens to a
   * public room anonymously and becomes a guest as soon as that is possible. A listener at a CDN becomes one when they first need to.
   */
  async identifyListener(name: string, session: Session): Promise<void> {
    const { identity, door } = this.state.value;
    if (session.shown.value.cached && !identity && door?.guests) return void (this.#identities.name = name.trim());
    try {
      await (door?.guests ? session.connectWhile(this.identify(name)) : this.identify(name));
    } catch (error) {
      if (!unavailable(error) || isPrivate(session.shown.value.view?.id ?? "")) throw error;
      const retry = async () => {
        if (session.shown.value.joined) await this.identifyListener(name, session);
        if (session.shown.value.joined) session.join();
      };
      setTimeout(() => void this.attempt(retry), guestRetryMs * (1 + Math.random()));
    }
  }

  /** signIn is where signing in begins; it comes back to this place. */
  get signIn(): string {
    return signInOf(location.href);
  }

  /** speak says everything in another language from now on, and on the next visits. */
  async speak(next: Language): Promise<void> {
    if (await this.attempt(() => this.#speakHere(next))) remember(next);
  }

  async #speakHere(next: Language): Promise<void> {
    await speak(next);
    this.state.set({ language: next });
  }

  /** renamed stores the user's new name. */
  renamed(name: string): void {
    const { identity, place } = this.state.value;
    if (!identity) return;
    const renamed = { ...identity, name };
    this.#identities.rename(place.room, renamed);
    this.state.set({ identity: renamed });
  }

  /** useKey comes into the room by the link for speakers, and forgets its key: it may have been taken back. */
  async useKey(take: () => Promise<void>): Promise<void> {
    const { place } = this.state.value;
    try {
      await take();
    } catch (error) {
      if (error instanceof TypeError || (error instanceof Problem && error.status !== 403)) throw error; // the key may still be good
      if (error instanceof Problem && error.message.includes("during a raid")) return this.note(text.room.raided, true); // the key works again afterwards
      this.note(error instanceof Problem ? text.share.taken : explain(error), true);
    }
    if (this.state.value.place !== place) return; // the user has gone elsewhere
    this.back.replace(withoutKey(location.href));
    if (place.room !== null) keepKey(place.room, "");
    this.state.set({ place: { ...place, key: "" } });
  }

  /** forget drops the identity, so that the person is asked for a name again. */
  forget(): void {
    this.#identities.drop(this.state.value.place.room);
    this.state.set({ identity: undefined });
  }

  /** signOut is like forget, and also deletes everything that the browser stores about the user. */
  signOut(): void {
    this.#identities.signOut();
    this.state.set({ identity: undefined });
  }

  /** renew replaces an identity that the node no longer takes by a new guest of the same name, and reports whether it could. */
  async renew(): Promise<boolean> {
    const { identity, door } = this.state.value;
    const name = identity?.name ?? this.lastName;
    const account = door?.signIn && (!door.guests || (identity && !isGuest(identity.user)));
    this.#renewing = true;
    this.forget();
    try {
      if (name === "" || account) return false; // nobody becomes a guest, or leaves the room to sign in, without being asked
      const guest = await renewGuest();
      if (guest === null) {
        this.#signedOutElsewhere();
        return false; // a guest who was signed out must enter a name
      }
      if (guest) this.become(guest);
      else await this.identify(name);
      return true;
    } catch {
      return false;
    } finally {
      this.#renewing = false;
    }
  }

  /** nobody reports whether the person has no identity, and none is on its way. */
  get nobody(): boolean {
    return this.state.value.identity === undefined && !this.#renewing;
  }

  /** renewed keeps a fresh token for who the person is in a room already. */
  #renewed(token: string, room: string): void {
    const identity = this.identityIn(room);
    if (!identity || claimsOf(token).user !== identity.user) return;
    const fresh = { ...identity, token };
    const { expires, room: before } = claimsOf(identity.token);
    if (before === "" && claimsOf(token).room !== "") { // the link for hosting is about to expire, and this token is for the room only
      this.#identities.keepIn(room, fresh);
      if (identity.user.startsWith(hostLinkPrefix)) this.note(linkExpiry(expires), true);
    } else this.#identities.rename(room, fresh);
    if (this.state.value.identity?.token === identity.token) this.state.set({ identity: fresh });
  }

  /**
   * attempt runs what a button asks for and shows why it failed. It answers whether it did not. A guest whom the node knows no more becomes one
   * anew, and the work is done then: nothing of it was.
   */
  async attempt(work: () => Promise<unknown>): Promise<boolean> {
    const stranger = (error: unknown) => error instanceof Problem && error.status === 401 && isGuest(this.state.value.identity?.user ?? "");
    try {
      await work().catch(async (error: unknown) => {
        if (!stranger(error) || !(await this.renew())) throw error;
        await work();
      });
      return true;
    } catch (error) {
      this.trouble(error);
      return false;
    }
  }

  /** trouble shows an error in words. A refused identity is dropped: the screen then asks for a name. */
  trouble(error: unknown): void {
    if (error instanceof Problem && error.status === 401) {
      this.forget();
      this.note(text.trouble.name, true);
      return;
    }
    const words = explain(error);
    if (error instanceof Problem && markField(error.field, words)) this.say(words);
    else this.note(words, true);
  }

  /** note queues a short text for display, and announces it. An error goes first. */
  note(words: string, trouble = false): void {
    const note = { id: ++this.#notes, text: words, trouble };
    const others = this.state.value.notes.filter((each) => each.text !== words).slice(-2);
    this.state.set({ notes: trouble ? [note, ...others] : [...others, note] });
    this.say(words);
  }

  /** clear takes all notes away: they belong to a screen that is gone. */
  clear(): void {
    this.state.set({ notes: [] });
  }

  /** say gives a sentence to the one polite live region. */
  say(words: string): void {
    if (this.state.value.announcement === words) this.state.set({ announcement: "" }); // only a change is read out
    this.#unsaid = [...this.#unsaid.filter((each) => each !== words), words].slice(-announceMax);
    this.#saying ??= setTimeout(() => {
      this.#saying = undefined;
      this.state.set({ announcement: this.#unsaid.join(" ") });
      this.#unsaid = [];
    }, announceMs);
  }

  /** unsay removes a sentence that is no longer true from the notes and the live region. */
  unsay(words: string): void {
    const { notes } = this.state.value;
    if (notes.some((note) => note.text === words)) this.state.set({ notes: notes.filter((note) => note.text !== words) });
    this.#unsaid = this.#unsaid.filter((each) => each !== words);
    if (this.state.value.announcement.includes(words)) this.state.set({ announcement: "" }); // a remainder would be read out again
  }

  #arrive(): void {
    if (repaired(location.href) !== location.href) history.replaceState(null, "", repaired(location.href));
    const { signIn } = placeOf(location.href);
    if (signIn !== null) history.replaceState(null, "", withoutSignIn(location.href, loadKey(placeOf(location.href).room ?? "")));
    const place = placeOf(location.href);
    if (place.room !== null) keepKey(place.room, place.key); // the way to the accounts and back loses what only this page sees
    if (place.room !== null && isPrivate(place.room)) void this.#tryLink(place.room, place.invitation || (loadInvitation(place.room) ? "" : place.key));
    this.raw ||= place.raw;
    if (place.token !== null) {
      history.replaceState(null, "", withoutToken(location.href));
      if (!this.#identities.accept(place.room, place.token)) this.note(text.trouble.unknown, true);
    }
    this.state.set({ place, identity: this.#identities.load(place.room, this.state.value.door ? this.clock.now : null) });
    if (signIn === "cancelled") this.note(text.name.cancelled);
    else if (signIn === "refused") this.note(text.name.refused, true);
    else if (signIn === "done") void this.#signedIn();
  }

  /** tryLink stores the key of a private room's link. If the node refuses it, the room loads again with the key that has worked before. */
  async #tryLink(room: string, key: string): Promise<void> {
    const stranger = new PageApi({ base: () => this.route.base, key: () => key, token: () => undefined }); // a member is admitted with any key
    const refused = await tryInvitation(room, key, () => stranger.room(room));
    if (refused && this.state.value.place.room === room) this.state.set({ visit: this.state.value.visit + 1 });
  }

  /** signedIn fetches who has come back from the operator's accounts, which the node hands over once. */
  async #signedIn(): Promise<void> {
    try {
      const identity = await this.api.signedIn();
      const named = { ...identity, name: identity.name || text.name.unnamed };
      this.#identities.keep(named, this.state.value.place.room);
      this.#identities.unnamed = identity.name ? null : identity.user;
      this.state.set({ identity: named });
      if (identity.name) this.note(text.name.signedIn({ name: identity.name }));
      else this.state.set({ askName: true });
    } catch {
      this.note(text.name.refused, true);
    }
  }

  /** knock asks the node how people come in. Where it does not answer, a name is asked for, as everywhere. */
  async #knock(): Promise<void> {
    try {
      const door = (this.cdn && (await fetchCached<Door>(`${this.cdn}/cdn/v1/door`))) || (await this.api.door());
      const { identity, place } = this.state.value;
      const now = this.#identities.load(place.room, this.clock.now); // the node has told the time
      if (identity && identity.token !== now?.token && place.token === identity.token) this.note(text.trouble.name, true);
      this.state.set({ door, identity: now });
      if (this.cdn) return;
      if (!now && door.guests) await this.#resume(); // the storage may have been cleared
      else this.#checkName();
    } catch {
      // the name's own refusal says what is wrong
    }
  }
}
