import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { interprets } from "../../client/core/interpretation.ts";
import type { Present } from "../../client/core/room-api.ts";
import type { View } from "../../client/core/view.ts";
import { roleOf } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { matches } from "../../client/core/search.ts";
import { localName } from "../../text/language-name.ts";
import { text } from "../../text/text.ts";
import { Avatar, BotTag } from "../shared/avatar.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { useApp, useStore } from "../shared/hooks.ts";
import { isSilenced } from "./offers.ts";

/** How long after the last key the list is searched: the whole mesh is asked. */
const searchMs = 300;

interface Props {
  session: Session;
  view: View;
  choose: (person: { user: string; name: string }) => void;
}

/** PeopleSheet shows the participant list. */
export function PeopleSheet({ close, ...props }: Props & { close: () => void }): JSX.Element {
  return (
    <Dialog title={text.people.title} close={close}>
      <Roster {...props} />
    </Dialog>
  );
}

/** interpreterLabel returns the role of an interpreter with their language, or "" for any other user. */
export function interpreterLabel(view: View, user: string): string {
  const tag = interprets(view, user);
  return tag && text.interpretation.role({ language: localName(tag) });
}

/** Roster is a searchable, paged list of the users in the room who are not hidden. only filters it. */
export function Roster({ session, view, choose, only }: Props & { only?: (user: string) => boolean }): JSX.Element {
  const app = useApp();
  const [search, setSearch] = useState("");
  const [list, setList] = useState<{ people: Present[]; next: string; complete: boolean } | null>(null);
  const load = async (cursor: string, before: Present[], wanted: () => boolean) => {
    await app.attempt(async () => {
      const page = await session.api.participants(search.trim(), cursor);
      if (wanted()) setList({ ...page, people: [...before, ...page.people] });
    });
  };
  useEffect(() => {
    let here = true;
    const timer = setTimeout(() => void load("", [], () => here), list === null ? 0 : searchMs);
    return () => {
      here = false;
      clearTimeout(timer);
    };
  }, [search]);
  const { listeners, roster } = useStore(session.presence);
  // The list also has users who only have the room open. They can be recognized while the sample holds every listener.
  const absent = ({ user, bot }: Present) => !bot && !view.participants[user] && listeners === roster.length && !roster.some((one) => one.user === user);
  const status = (person: Present) => (absent(person) ? text.people.absent : person.bio || text.roles[roleOf(view, person.user)]);
  const people = list && botsFirst(view, list.people, search).filter(({ user }) => only?.(user) ?? true);
  return (
    <>
      <label class="field">
        <span>{text.people.search}</span>
        <input dir="auto" type="search" value={search} maxLength={64} onInput={(event) => setSearch(event.currentTarget.value)} />
      </label>
      <ul class="roster">
        {people?.map((person) => (
          <li key={person.user}>
            <button type="button" class="row-button" onClick={() => choose(person)}>
              <Avatar user={person.user} name={person.name} picture={person.avatar ?? ""} />
              <span class="row-words">
                <bdi class="row-name" translate={false}>{person.name}</bdi>
                <bdi class="soft fine">{view.bots?.[person.user]?.separateVoices ? text.bots.voices : interpreterLabel(view, person.user) || status(person)}</bdi>
              </span>
              {isSilenced(view, person.user) && <span class="tag">{text.moderation.silenced}</span>}
              <BotTag bot={person.bot} />
            </button>
          </li>
        ))}
      </ul>
      {people?.length === 0 && <p class="soft">{text.people.none}</p>}
      {list && !list.complete && <p class="soft fine">{text.people.incomplete}</p>}
      {list && list.next !== "" && (
        <button type="button" class="plain" onClick={() => void load(list.next, list.people, () => true)}>
          {text.lobby.more}
        </button>
      )}
    </>
  );
}

/** botsFirst puts the connected bots that match the search before the other users, including bots that are hidden or on a later page. */
function botsFirst(view: View, loaded: readonly Present[], search: string): Present[] {
  const bots = Object.entries(view.bots ?? {}).flatMap(([user, bot]) => {
    const found = loaded.find((person) => person.user === user);
    const name = found?.name || bot.name || user;
    return found || matches(search, name) ? [{ user, role: roleOf(view, user), muted: true, ...found, name, bot: true }] : [];
  });
  return [...bots, ...loaded.filter(({ user }) => !bots.some((bot) => bot.user === user))];
}
