import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { SpeakRequest, View } from "../../client/core/view.ts";
import { asking, pins, queue } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { ago, count, text } from "../../text/text.ts";
import { Avatar, BotTag } from "../shared/avatar.tsx";
import { useApp, useBusy, useNow } from "../shared/hooks.ts";
import { Check, Cross, More } from "../shared/icons.tsx";
import { useNames } from "../shared/names.ts";
import type { Chosen } from "../room/sheets.ts";
import { addressOf } from "../room/pins.tsx";
import { Wait } from "../shared/wait.tsx";
import { Marks } from "./marks.tsx";
import { isSilenced, whyNoPlace } from "../room/offers.ts";

/** Queue is what hosts and co-hosts see of those who ask to speak, in the order in which they asked. */
export function Queue({ session, view, choose }: { session: Session; view: View; choose: (person: Chosen) => void }): JSX.Element {
  const now = useNow(20_000);
  const requests = queue(view);
  const hidden = asking(view) - requests.length;
  return (
    <section class="queue" aria-label={text.queue.title}>
      {requests[0] && <Heading session={session} view={view} />}
      {requests[0] && whyNoPlace(view) && <p class="soft fine">{whyNoPlace(view)}</p>}
      <ol>
        {requests.map((request) => (
          <li key={request.user}>
            <Request session={session} view={view} request={request} since={ago(request.at, now, "short")} choose={() => choose(request)} />
          </li>
        ))}
      </ol>
      {hidden > 0 && <p class="soft">{text.room.crowdMore({ n: hidden })}</p>}
      <p class="soft fine">{requests[0] && <Wait view={view} place={asking(view)} />}</p>
      <Proposals session={session} view={view} />
      <Invited session={session} view={view} />
    </section>
  );
}

/** Proposals lists the links that speakers have proposed, for approval. */
function Proposals({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const [busy, run] = useBusy();
  const proposed = pins(view).filter((pin) => !pin.approved);
  if (proposed.length === 0) return null;
  return (
    <>
      <h2>
        {text.pins.proposed}
        <span class="count">{count(proposed.length)}</span>
      </h2>
      <ul>
        {proposed.map(({ id, url, note, name }) => {
          const address = addressOf(url);
          return (
            <li key={id} class="request proposal">
              <span class="request-words">
                <a href={address?.href ?? "about:blank"} target="_blank" rel="noopener noreferrer nofollow ugc">
                  <bdi>{note || url}</bdi>
                </a>
                <span class="soft">
                  <bdi dir="ltr">{address?.host}</bdi> · {text.pins.by({ name })}
                </span>
              </span>
              <button type="button" class="round quiet" disabled={busy} aria-label={text.queue.denyShort} title={text.queue.denyShort} onClick={() => void run(() => session.api.unpin(id))}>
                <Cross />
              </button>
              <button type="button" class="round primary" disabled={busy} aria-label={text.pins.show} title={text.pins.show} onClick={() => void run(() => session.api.approvePin(id))}>
                <Check />
              </button>
            </li>
          );
        })}
      </ul>
    </>
  );
}

/** Heading counts the requests. Its button reveals the actions that apply to all of them. */
function Heading({ session, view }: { session: Session; view: View }): JSX.Element {
  const [expanded, expand] = useState(false);
  const [busy, run] = useBusy();
  const who = view.raid ? undefined : view.policy?.requests;
  const act = (label: string, work: () => Promise<void>) => (
    <button type="button" class="plain" disabled={busy} onClick={() => void run(work)}>
      {label}
    </button>
  );
  return (
    <>
      <div class="queue-head">
        <h2>
          {text.queue.title}
          <span class="count">{count(asking(view))}</span>
        </h2>
        <button type="button" class="round quiet" aria-label={text.questions.more} aria-expanded={expanded} onClick={() => expand(!expanded)}>
          <More />
        </button>
      </div>
      {expanded && (
        <p class="queue-all">
          {who === "everyone" && act(text.queue.close, () => session.api.edit({ policy: { requests: "closed" } }))}
          {who === "closed" && act(text.queue.open, () => session.api.edit({ policy: { requests: "everyone" } }))}
          {act(text.queue.clear, () => session.api.denyAll())}
        </p>
      )}
    </>
  );
}

/** Invited are those whose answer is waited for. */
function Invited({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const app = useApp();
  const users = Object.keys(view.invitations).sort();
  const nameOf = useNames(session, users);
  if (users.length === 0) return null;
  return (
    <>
      <h2>{text.queue.waiting}</h2>
      <ul>
        {users.map((user) => {
          const name = nameOf(user);
          return (
            <li key={user} class="request">
              <Avatar user={user} name={name} />
              <span class="request-words">
                <bdi class="request-name" translate={false}>{name}</bdi>
                <BotTag bot={view.bots?.[user]} />
              </span>
              <button type="button" class="round quiet" aria-label={text.queue.takeBack({ name })} onClick={() => void app.attempt(() => session.api.decline(user))}>
                <Cross />
              </button>
            </li>
          );
        })}
      </ul>
    </>
  );
}

function Request(props: { session: Session; view: View; request: SpeakRequest & Chosen; since: string; choose: () => void }): JSX.Element {
  const { session, view, request, since, choose } = props;
  const { user, name, bot, newGuest, note } = request;
  const [busy, run] = useBusy();
  return (
    <div class="request">
      <button type="button" class="row-button" onClick={choose}>
        <Avatar user={user} name={name} picture={request.avatar} />
        <span class="request-words">
          <bdi class="request-name" translate={false}>{name}</bdi>
          <span class="soft">
            <BotTag bot={bot} /> {newGuest && <span class="tag">{text.queue.newGuest}</span>}{" "}
            {isSilenced(view, user) && <span class="tag">{text.moderation.silenced}</span>} <bdi>{note || since}</bdi>
          </span>
        </span>
      </button>
      <button type="button" class="round quiet" disabled={busy} aria-label={text.queue.deny({ name })} title={text.queue.denyShort} onClick={() => void run(() => session.api.deny(user))}>
        <Cross />
      </button>
      <button
        type="button"
        class="round primary"
        disabled={busy || whyNoPlace(view) !== ""}
        aria-label={text.queue.approve({ name })}
        title={text.queue.approveShort}
        onClick={() => void run(() => session.api.approve(user))}
      >
        <Check />
      </button>
      <Marks of={request} />
    </div>
  );
}
