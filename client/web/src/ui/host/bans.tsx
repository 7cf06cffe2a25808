import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Banned, View } from "../../client/core/view.ts";
import { bans } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { ago, text } from "../../text/text.ts";
import type { Chosen } from "../room/sheets.ts";
import { Avatar } from "../shared/avatar.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { useBusy, useNow } from "../shared/hooks.ts";
import { Flag } from "../shared/icons.tsx";
import { useNames } from "../shared/names.ts";

interface Props {
  session: Session;
  view: View;
  report: (person: Chosen) => void;
  close: () => void;
}

/** BansSheet lists the banned users. Hosts and co-hosts can report them and lift their bans here. */
export function BansSheet({ session, view, report, close }: Props): JSX.Element {
  const now = useNow(20_000);
  const [busy, run] = useBusy();
  const [loaded, setLoaded] = useState<{ bans: Banned[]; next: string } | null>(null);
  const banned = bans(view, loaded?.bans);
  const nameOf = useNames(
    session,
    banned.flatMap(({ user, name }) => (name ? [] : [user])),
  );
  const loadMore = async () => {
    let pages = loaded ?? { bans: [], next: "" };
    do {
      const page = await session.api.bans(pages.next);
      pages = { bans: [...pages.bans, ...page.bans], next: page.next };
    } while (pages.next !== "" && bans(view, pages.bans).length === banned.length); // the view already lists the first pages
    setLoaded(pages);
  };
  const lift = async (user: string) => {
    await session.api.unban(user);
    setLoaded((pages) => pages && { ...pages, bans: pages.bans.filter((ban) => ban.user !== user) });
  };
  useEffect(() => {
    if (banned.length === 0) close();
  }, [banned.length]);
  return (
    <Dialog title={text.host.bans} close={close}>
      <ul class="roster">
        {banned.map(({ user, name = nameOf(user), reason, at }) => (
          <li key={user} class="request">
            <Avatar user={user} name={name} />
            <span class="request-words">
              <bdi class="request-name" translate={false}>
                {name}
              </bdi>
              <bdi class="soft">{reason || ago(at, now)}</bdi>
            </span>
            <button
              type="button"
              class="round quiet"
              aria-label={text.report.title({ name })}
              title={text.person.report}
              onClick={() => report({ user, name })}
            >
              <Flag />
            </button>
            <button type="button" class="plain" disabled={busy} aria-label={text.host.lift({ name })} onClick={() => void run(() => lift(user))}>
              {text.host.unban}
            </button>
          </li>
        ))}
      </ul>
      {view.moreBans !== undefined && loaded?.next !== "" && (
        <button type="button" class="plain" disabled={busy} onClick={() => void run(loadMore)}>
          {text.lobby.more}
        </button>
      )}
    </Dialog>
  );
}
