import type { ComponentChildren, JSX } from "preact";
import { useEffect, useId, useState } from "preact/hooks";
import type { Profile, Summary } from "../../client/core/api.ts";
import type { Host } from "../../client/core/hosts.ts";
import type { Segment } from "../../client/core/calls.ts";
import { getHost } from "../../client/core/hosts.ts";
import { following } from "../../client/room/following.ts";
import "../../style/host-page.css";
import { hostLinkOf } from "../../client/core/place.ts";
import { text } from "../../text/text.ts";
import { Avatar } from "../shared/avatar.tsx";
import { Bio } from "../shared/bio.tsx";
import { AnnouncementsButton } from "./announcements.tsx";
import { FollowerCount } from "./followers.tsx";
import { Cards } from "./cards.tsx";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { FollowButton } from "../shared/follow.tsx";
import { useApp, useCopy, useStore, useTitle } from "../shared/hooks.ts";
import { Back, Calendar, Copy, Pencil, Play, Share } from "../shared/icons.tsx";
import { LanguageChoice } from "../settings/language.tsx";
import { Legal } from "../shared/legal.tsx";
import { followsLive, occupied } from "../shared/live-link.ts";
import { Player } from "./mini-player.tsx";
import { ProfileSheet } from "../settings/profile.tsx";
import { useShareOrigin } from "../shared/links.ts";
import { ReportButton } from "../room/report.tsx";
import { Link, QR } from "../room/share.tsx";
import { PodcastSettings } from "./podcast-settings.tsx";
import { Create } from "../host/create.tsx";
import { actsFor, useOwnShows } from "../shared/own-shows.ts";
import { JoinSheet } from "../shows/join.tsx";
import { ManageSheet } from "../shows/manage.tsx";
import { StatisticsButton } from "./statistics.tsx";

/** How often a visible page is reloaded, so that a room appears when it starts. */
const refreshMs = 15_000;

type Sheet = "share" | "calendar" | "podcast" | "profile" | "manage" | "create";

/** useHost polls a host's page. host is undefined until it has loaded, and null if the user has no public rooms. */
function useHost(segment: Segment): { host: Host | null | undefined; failed: boolean; reload: () => void } {
  const app = useApp();
  const [host, setHost] = useState<Host | null>();
  const [failed, setFailed] = useState(false);
  const reload = () =>
    void getHost(app.route.base, segment).then(
      (next) => {
        setHost(next);
        setFailed(false);
      },
      () => setFailed(true),
    );
  useEffect(() => {
    reload();
    const poll = () => document.visibilityState === "visible" && reload();
    const timer = setInterval(poll, refreshMs);
    document.addEventListener("visibilitychange", poll);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", poll);
    };
  }, []);
  return { host, failed, reload };
}

/** HostPage shows a host's profile and public rooms. segment is the part of the path that names the host. */
export function HostPage({ segment }: { segment: Segment }): JSX.Element {
  const app = useApp();
  const origin = useShareOrigin();
  const { host, failed, reload } = useHost(segment);
  const [sheet, open] = useState<Sheet | null>(null);
  const close = () => {
    if (sheet === "profile" || sheet === "manage") reload();
    open(null);
  };
  const show = useOwnShows(host?.show && host).find(({ user }) => user === host?.user); // it loads with each poll
  const own = actsFor(useStore(app.state).identity?.user, host?.user);
  const name = host?.name || app.names.get(host?.user ?? "") || text.roles.host; // without a profile or a listed room, the node has no name
  useTitle(host ? `${name} · ${text.product}` : text.product);
  const link = hostLinkOf(origin, host?.user ?? "");
  useEffect(() => {
    if (host?.live[0] && followsLive() && !occupied()) app.go(`/r/${host.live[0].id}`, null, true);
  }, [host]);
  return (
    <div class="host-page">
      <header class="bar">
        <button type="button" class="round quiet" aria-label={text.room.back} title={text.room.back} onClick={() => app.go("/")}>
          <Back />
        </button>
        {host && (
          <button type="button" class="round quiet" aria-label={text.room.share} title={text.room.share} onClick={() => open("share")}>
            <Share />
          </button>
        )}
      </header>
      <main>
        {failed && (
          <p class="notice" role="alert">
            {text.hostPage.failed}
            <button type="button" class="link" onClick={reload}>
              {text.lobby.refresh}
            </button>
          </p>
        )}
        {host === undefined && <h1 class={failed ? "hidden" : "host-loading soft"}>{text.hostPage.loading}</h1>}
        {host === null && <NoRooms user={segment} />}
        {host && <Content host={host} name={name} own={own} open={open} />}
      </main>
      <footer class="foot">
        {host && !own && (
          <ReportButton title={text.report.page} subject={host.user} report={(body) => app.api.request("POST", `/v1/hosts/${segment}/reports`, body)} />
        )}
        <LanguageChoice />
        <Legal />
      </footer>
      <Player />
      {host && sheet === "share" && (
        <Dialog title={text.hostPage.share} close={close}>
          <Link label={name} url={link} title={name} main named />
          <QR url={link} />
          <Link label={text.share.live} lead={text.share.liveLead} url={`${origin}/u/${host.user}?live`} title={name} />
        </Dialog>
      )}
      {host && sheet === "calendar" && (
        <FeedSheet
          title={text.hostPage.calendar}
          lead={host.show ? text.shows.calendarLead : text.hostPage.calendarLead}
          url={origin + host.calendar}
          calendar
          close={close}
        />
      )}
      {host?.podcast && sheet === "podcast" && (
        <FeedSheet title={text.hostPage.podcast} lead={text.hostPage.podcastLead} url={origin + host.podcast} close={close}>
          {own && show?.role !== "host" && <PodcastSettings show={show} withoutMP3={host.podcastFormat === "opus"} />}
        </FeedSheet>
      )}
      {show && sheet === "manage" && <ManageSheet show={show} close={close} />}
      {show && sheet === "create" && <Create show={show.user} close={close} />}
      {host?.show && <JoinSheet show={host.user} title={name} member={own} />}
      {sheet === "profile" && <ProfileSheet close={close} />}
    </div>
  );
}

function Content({ host, name, own, open }: { host: Host; name: string; own: boolean; open: (sheet: Sheet) => void }): JSX.Element {
  return (
    <>
      <Head profile={host} name={name} own={own}>
        {own && <FollowerCount show={host.show ? host.user : undefined} />}
        <div class="actions start">
          {own && host.show && (
            <button type="button" class="primary" onClick={() => open("create")}>
              {text.create.title}
            </button>
          )}
          {own && (
            <button type="button" class="plain" onClick={() => open(host.show ? "manage" : "profile")}>
              <Pencil />
              {host.show ? text.shows.manage : text.hostPage.edit}
            </button>
          )}
          {own && <StatisticsButton owner={host.user} />}
          <button type="button" class="plain" onClick={() => open("calendar")}>
            <Calendar />
            {text.hostPage.calendar}
          </button>
          {host.podcast && host.replays.length > 0 && (
            <button type="button" class="plain" onClick={() => open("podcast")}>
              <Play />
              {text.hostPage.podcast}
            </button>
          )}
          {own && <AnnouncementsButton owner={host.user} />}
        </div>
      </Head>
      <Rooms title={text.lobby.live} rooms={host.live} />
      <Rooms title={text.lobby.upcoming} rooms={host.upcoming} />
      <Rooms title={text.hostPage.replays} rooms={host.replays} />
      {host.live.length + host.upcoming.length + host.replays.length === 0 && (
        <Empty lead={host.show ? text.shows.emptyLead : own ? text.hostPage.emptyOwn : text.hostPage.emptyLead} />
      )}
    </>
  );
}

function Head({ profile, name, own, children }: { profile: Profile; name: string; own: boolean; children?: ComponentChildren }): JSX.Element {
  return (
    <header class="host-head">
      <Avatar user={profile.user} name={name} size="large" picture={profile.avatar ?? ""} />
      <div class="host-words">
        <h1>
          <bdi translate={false}>{name}</bdi>
        </h1>
        {profile.bio && (
          <p class="host-bio">
            <bdi>
              <Bio bio={profile.bio} />
            </bdi>
          </p>
        )}
        <FollowButton host={profile.user} name={name} plain={own} />
        {children}
      </div>
    </header>
  );
}

function Rooms({ title, rooms }: { title: string; rooms: Summary[] }): JSX.Element | null {
  const id = useId();
  if (rooms.length === 0) return null;
  return (
    <section class="host-rooms" aria-labelledby={id}>
      <h2 id={id}>{title}</h2>
      <Cards rooms={rooms} />
    </section>
  );
}

function Empty({ lead }: { lead: string }): JSX.Element {
  return (
    <div class="empty">
      <p class="empty-title">{text.hostPage.empty}</p>
      <p class="soft">{lead}</p>
    </div>
  );
}

/** NoRooms is the page of a user without public rooms. The node does not say whether that user exists. A follower can still unfollow. */
function NoRooms({ user }: { user: string }): JSX.Element {
  const app = useApp();
  const own = useStore(app.state).identity?.user === user;
  const followed = useStore(following).hosts.includes(user);
  return (
    <div class="empty">
      <h1 class="empty-title">{text.hostPage.unknown}</h1>
      <p class="soft">{own ? text.hostPage.emptyOwn : text.hostPage.unknownLead}</p>
      {own && <AnnouncementsButton owner={user} />}
      {followed && <FollowButton host={user} name={app.names.get(user) ?? text.roles.host} />}
      <button type="button" class="primary" onClick={() => app.go("/")}>
        {text.gone.lobby}
      </button>
    </div>
  );
}

/** FeedSheet shows the address of a calendar or podcast feed. children are a form, whose button is then the main one. */
function FeedSheet({
  title,
  lead,
  url,
  calendar = false,
  close,
  children,
}: {
  title: string;
  lead: string;
  url: string;
  calendar?: boolean;
  close: () => void;
  children?: ComponentChildren;
}): JSX.Element {
  const copy = useCopy();
  return (
    <Dialog title={title} close={close}>
      <p>{lead}</p>
      <p class="link-text" dir="ltr">
        {url}
      </p>
      <Footer>
        {calendar && (
          <a class="primary host-subscribe" href={url.replace(/^https?:/, "webcal:")}>
            <Calendar />
            {text.hostPage.subscribe}
          </a>
        )}
        <button type="button" class={calendar || children ? "plain" : "primary"} onClick={() => void copy(url)}>
          <Copy />
          {text.share.copy}
        </button>
      </Footer>
      {children}
    </Dialog>
  );
}
