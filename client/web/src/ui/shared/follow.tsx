import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { App } from "../../app.ts";
import type { Identity } from "../../client/core/api.ts";
import { Problem, Said } from "../../client/core/problem.ts";
import type { Following } from "../../client/push/api.ts";
import { PushApi } from "../../client/push/api.ts";
import type { Notifications, Reason } from "../../client/push/notifications.ts";
import { following } from "../../client/room/following.ts";
import { renewGuest } from "../../client/room/renewal.ts";
import { notificationsOf } from "../../notifications.ts";
import "../../style/follow.css";
import { text } from "../../text/text.ts";
import { Dialog } from "./dialog.tsx";
import { useApp, useBusy, useStore } from "./hooks.ts";
import { Plus } from "./icons.tsx";
import { useShareOrigin } from "./links.ts";

/** useNotifications finds out in advance whether notifications are possible, because a tap must request permission without delay. */
function useNotifications(): Notifications {
  const notifications = notificationsOf(useApp());
  useEffect(() => void notifications.obstacle().catch(() => undefined), []); // a tap asks again
  return notifications;
}

/** identify returns the user's identity. A stranger becomes a guest with a default name, which they can change when they join a room. */
async function identify(app: App): Promise<Identity> {
  const { identity, door } = app.state.value;
  if (identity) return identity;
  const known = door?.guests !== false ? await renewGuest() : undefined;
  if (known === null) throw new Said(text.follow.signedOut);
  const name = app.lastName || known?.name; // the default name must not replace a real one
  return name ? app.identify(name) : app.identifyUnnamed(text.follow.guest);
}

/** change updates the followed hosts or reminders, and caches the result. */
async function change(app: App, send: (api: PushApi) => Promise<Following>): Promise<void> {
  const identity = await identify(app);
  try {
    await notificationsOf(app).changed(identity, await send(new PushApi(app.api)));
  } catch (error) {
    throw error instanceof Problem && error.slug === "following-limit" ? new Said(text.follow.limit) : error;
  }
}

/** FollowButton follows or unfollows a host or a speaker. While the user follows them, it says whether notifications will arrive. */
export function FollowButton({ host, name, speaker, plain }: { host: string; name: string; speaker?: boolean; plain?: boolean }): JSX.Element | null {
  const app = useApp();
  const { identity } = useStore(app.state);
  const { hosts, subscribed, loaded } = useStore(following);
  const notifications = useNotifications();
  const { reason, subscribing } = useStore(notifications.state);
  const [busy, run] = useBusy();
  const [asking, setAsking] = useState(false);
  if (identity?.user === host) return null;
  const followed = hosts.includes(host);

  const enable = async (saved = Promise.resolve(true)) => {
    setAsking(true);
    await notifications.request().catch(() => undefined); // subscribe reports the failure
    if (await saved) await notifications.subscribe();
    setAsking(false);
  };
  const toggle = () => {
    if (busy) return;
    const saved = run(() => change(app, (api) => api.setFollowed(host, !followed)));
    if (!followed) void enable(saved);
  };
  const status = (): JSX.Element | null => {
    if (asking || (subscribing && !subscribed)) return <p>{text.follow.enabling}</p>;
    if (reason === null) return subscribed ? <p>{speaker ? text.follow.onSpeaker({ name }) : text.follow.on({ name })}</p> : null;
    return (
      <>
        <p>
          {text.follow[reason]} {reason !== "install" && reason !== "elsewhere" && text.follow.lobby}
        </p>
        <div>
          <Remedy reason={reason} retry={() => void enable()} />
        </div>
      </>
    );
  };
  return (
    <div class="follow">
      <button type="button" class={followed || plain ? "plain" : "primary"} disabled={!loaded} aria-disabled={busy} onClick={toggle}>
        {!followed && <Plus />}
        <span>{followed ? text.follow.unfollow : text.follow.follow({ name })}</span>
      </button>
      <div class="follow-status soft fine" aria-live="polite">
        {followed && status()}
      </div>
    </div>
  );
}

/**
 * RemindButton sets or removes the reminder of a scheduled room. With `hosting`, it is for the room's own host, who is
 * reminded of all their rooms once this browser has a subscription. It is hidden if the operator has turned notifications off.
 */
export function RemindButton({ room, hosting = false }: { room: string; hosting?: boolean }): JSX.Element | null {
  const app = useApp();
  const { rooms, subscribed, loaded } = useStore(following);
  const notifications = useNotifications();
  const { reason: current } = useStore(notifications.state);
  const [reason, setReason] = useState<Reason | null>(null);
  const [busy, run] = useBusy();
  const [off, setOff] = useState(false);
  useEffect(
    () =>
      void notifications.obstacle().then(
        (obstacle) => setOff(obstacle === "disabled"),
        () => undefined,
      ),
    [],
  );
  const set = rooms.includes(room);
  if (off && !set) return null;

  const add = async () => {
    setReason(null);
    const obstacle = await notifications.request();
    if (obstacle) return setReason(obstacle);
    await change(app, (api) => api.list()); // the subscription needs a user
    const failure = await notifications.subscribe();
    if (failure) return setReason(failure); // the button must not promise a reminder that will not come
    if (hosting) return;
    await change(app, (api) => api.setReminder(room, true));
    app.note(text.follow.reminded);
  };
  const remove = () => change(app, (api) => api.setReminder(room, false));
  if (hosting && subscribed && current === null) {
    return (
      <p class="reminded soft fine" role="status">
        <Bell />
        {text.follow.remindedHost}
      </p>
    );
  }
  return (
    <>
      <button type="button" class="plain remind" disabled={!loaded} aria-disabled={busy} onClick={() => busy || void run(set ? remove : add)}>
        <Bell />
        {set ? text.follow.unremind : text.follow.remind}
      </button>
      {reason && (
        <Dialog title={text.follow.noReminder} close={() => setReason(null)}>
          <div class="remind-help">
            <p>{text.follow[reason]}</p>
            <Remedy reason={reason} retry={() => void run(add)} />
            <p class="soft">{text.follow.calendar}</p>
          </div>
        </Dialog>
      )}
    </>
  );
}

/** Remedy offers the action that removes an obstacle, if the page has one. */
function Remedy({ reason, retry }: { reason: Reason; retry: () => void }): JSX.Element | null {
  const origin = useShareOrigin();
  if (reason === "elsewhere") {
    return (
      <a class="link" href={origin + location.pathname}>
        {text.follow.open({ site: new URL(origin).host })}
      </a>
    );
  }
  if (reason !== "ask" && reason !== "failed") return null;
  return (
    <button type="button" class="link" onClick={retry}>
      {reason === "ask" ? text.follow.enable : text.follow.retry}
    </button>
  );
}

function Bell(): JSX.Element {
  return (
    <svg class="icon" viewBox="0 0 24 24" width="24" height="24" fill="none" aria-hidden="true" focusable="false">
      <path
        d="M5 17h14l-1.5-2.5V10a5.5 5.5 0 0 0-11 0v4.5L5 17ZM10 20h4"
        stroke="currentColor"
        stroke-width="1.8"
        stroke-linecap="round"
        stroke-linejoin="round"
      />
    </svg>
  );
}
