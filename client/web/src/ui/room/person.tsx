import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Role, View } from "../../client/core/view.ts";
import { moderates, onStage, outranks, roleOf } from "../../client/core/view.ts";
import { setsVolume } from "../../client/media/platform.ts";
import { following } from "../../client/room/following.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { Marks } from "../host/marks.tsx";
import { reasonMax, Sanctions } from "../host/sanctions.tsx";
import { Avatar, BotTag } from "../shared/avatar.tsx";
import { Bio } from "../shared/bio.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { FollowButton } from "../shared/follow.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { HostLink, useHostPage } from "../shared/host-link.tsx";
import { Flag, MicOff } from "../shared/icons.tsx";
import { SavedSwitch } from "../shared/saved-switch.tsx";
import { interpreterLabel } from "./people.tsx";
import { lastingRole } from "../shared/ownership.ts";

/** Who the sheet is about. */
export interface Chosen {
  user: string;
  name: string;
}

/** PersonSheet says who somebody is, and holds what this person may do about them, and nothing else. */
export function PersonSheet({ session, view, person, report, close }: { session: Session; view: View; person: Chosen; report: () => void; close: () => void }): JSX.Element {
  const app = useApp();
  const { known } = useStore(app.profiles.store);
  const { joined } = useStore(session.shown);
  useEffect(() => app.profiles.want([person.user]), [person.user]);
  const bio = known.get(person.user)?.bio ?? "";
  const role = roleOf(view, person.user);
  const self = person.user === session.me;
  const linked = useHostPage(view);
  const connection = view.bots?.[person.user];
  const bot = connection ?? view.participants[person.user]?.bot ?? view.requests[person.user]?.bot;
  const followed = useStore(following).hosts.includes(person.user);
  const warnings = view.warnings[person.user]?.count ?? 0;
  const request = view.requests[person.user];
  const listed = view.participants[person.user] ?? request;
  const commands = joined && !self && moderates(session.role) && outranks(session.role, role);
  const sanctions = commands && <Sanctions session={session} view={view} person={person} removable={mayDemote(session, view, person.user)} close={close} />;
  const exempt = view.participants[person.user]?.exempt === true || view.exempted?.includes(person.user) === true;
  const follow = role === "host" || followed || (onStage(role) && !bot);
  return (
    <Dialog title={<bdi translate={false}>{person.name}</bdi>} close={close}>
      {onStage(role) && sanctions}
      <div class="sheet-person">
        <Avatar user={person.user} name={person.name} size="large" picture={listed?.avatar} />
        <div>
          <p class="soft">
            <span class={moderates(role) ? "role-badge" : undefined}>{interpreterLabel(view, person.user) || text.roles[role]}</span>
            {view.invitations[person.user] && ` · ${text.person.invited}`} <BotTag bot={bot} />
          </p>
          <Marks of={listed} />
          {listed?.lookalike && <p class="fine">{text.moderation.lookalikeLead}</p>}
          {(request?.bannedName || request?.bannedNetwork) && <p class="fine">{text.moderation.hintLead}</p>}
          {bot && <p>{text.bots.about}</p>}
          {connection?.separateVoices && <p>{text.bots.voices}</p>}
          {bio !== "" && (
            <p class="bio" dir="auto">
              <Bio bio={bio} />
            </p>
          )}
          {warnings > 0 && <p class="soft">{text.person.warned({ n: warnings })}</p>}
          {linked && role === "host" && <HostLink user={person.user}>{text.hostPage.view}</HostLink>}
        </div>
      </div>
      {commands && <Commands session={session} view={view} person={person} role={role} close={close} />}
      {!onStage(role) && sanctions}
      {commands && !moderates(role) && view.policy?.loudnessCeiling !== "off" && (exempt || lastingRole(session) !== "speaker") && (
        <SavedSwitch
          label={text.moderation.exempt}
          lead={text.moderation.exemptLead}
          checked={exempt}
          save={(on) => session.api.send(on ? "PUT" : "DELETE", `/participants/${encodeURIComponent(person.user)}/exemption`)}
        />
      )}
      {follow && <FollowButton host={person.user} name={person.name} speaker={role !== "host"} />}
      {joined && !self && onStage(role) && setsVolume() && <Loudness session={session} user={person.user} />}
      {!self && session.me !== undefined && (
        <div class="stack">
          <button type="button" class="plain" onClick={report}>
            <Flag />
            {text.person.report}
          </button>
        </div>
      )}
    </Dialog>
  );
}

/** mayDemote reports whether a moderator may demote, warn and remove a user. A stand-in may not do so to the room's owner or co-hosts. */
function mayDemote(session: Session, view: View, user: string): boolean {
  return user !== view.standIn?.for && (lastingRole(session) === "host" || roleOf(view, user) !== "cohost");
}

function Loudness({ session, user }: { session: Session; user: string }): JSX.Element {
  const [volume, setVolume] = useState(session.userVolume(user));
  return (
    <label class="field">
      <span>{text.person.loudness}</span>
      <input
        type="range"
        min="0"
        max="100"
        step="5"
        value={volume * 100}
        onInput={(event) => {
          const next = event.currentTarget.valueAsNumber / 100;
          session.setUserVolume(user, next);
          setVolume(next);
        }}
      />
    </label>
  );
}

/** Commands are a host's and a co-host's, for somebody of a lower role. */
function Commands({ session, view, person, role, close }: { session: Session; view: View; person: Chosen; role: Role; close: () => void }): JSX.Element {
  const { user } = person;
  const [busy, run] = useBusy();
  const act = (work: () => Promise<unknown>) => void run(work).then((done) => done && close());
  const button = (label: string, work: () => Promise<unknown>, disabled = false) => (
    <button type="button" class="plain" disabled={busy || disabled} onClick={() => act(work)}>
      {label}
    </button>
  );
  const host = lastingRole(session) === "host";
  const demotes = mayDemote(session, view, user);
  return (
    <div class="stack">
      {onStage(role) && (
        <>
          <button type="button" class="plain" disabled={busy || view.participants[user]?.muted !== false} onClick={() => act(() => session.api.mute(user))}>
            <MicOff />
            {text.person.mute}
          </button>
          {view.participants[user]?.muted === false && <Because label={text.person.muteWhy} act={(reason) => session.api.mute(user, reason)} close={close} />}
          {demotes && button(text.person.toListeners, () => session.api.setRole(user, "listener"))}
          {host && role === "speaker" && <Promote session={session} person={person} role="cohost" close={close} />}
          {host && role === "cohost" && button(text.person.toSpeaker, () => session.api.setRole(user, "speaker"))}
          {session.role === "host" && <Promote session={session} person={person} role="host" close={close} />}
        </>
      )}
      {!onStage(role) && view.requests[user] && button(text.queue.approve({ name: person.name }), () => session.api.approve(user))}
      {!onStage(role) && view.requests[user] && <Because label={text.person.denyWhy} act={(reason) => session.api.deny(user, reason)} close={close} />}
      {!onStage(role) && !view.requests[user] && button(text.person.invite, () => session.api.invite(user), view.invitations[user] !== undefined)}
      {demotes && <Warn session={session} person={person} close={close} />}
    </div>
  );
}

/** Promote asks before it gives a user a moderator's powers. */
function Promote({ session, person, role, close }: { session: Session; person: Chosen; role: "cohost" | "host"; close: () => void }): JSX.Element {
  const [asking, setAsking] = useState(false);
  const [busy, run] = useBusy();
  const [label, confirmation] = role === "host" ? [text.person.handOver, text.person.handOverSure] : [text.person.toCohost, text.moderation.cohostSure];
  const press = () => {
    if (!asking) setAsking(true);
    else void run(() => session.api.setRole(person.user, role)).then((done) => done && close());
  };
  return (
    <button type="button" class={asking ? "danger" : "plain"} disabled={busy} onClick={press}>
      {asking ? confirmation({ name: person.name }) : label}
    </button>
  );
}

/** Because does something to somebody and says why: to them, to hosts and in the record. */
function Because({ label, act, close }: { label: string; act: (reason: string) => Promise<unknown>; close: () => void }): JSX.Element {
  const [reason, setReason] = useState("");
  const [busy, run] = useBusy();
  const submit = (event: Event) => {
    event.preventDefault();
    void run(() => act(reason.trim())).then((done) => done && close());
  };
  return (
    <details class="fold">
      <summary>{label}</summary>
      <form class="form" onSubmit={submit}>
        <label class="field">
          <span>{text.person.warnReason}</span>
          <input required maxLength={reasonMax} value={reason} onInput={(event) => setReason(event.currentTarget.value)} />
        </label>
        <button type="submit" class="plain" disabled={busy}>
          {label}
        </button>
      </form>
    </details>
  );
}

function Warn({ session, person, close }: { session: Session; person: Chosen; close: () => void }): JSX.Element {
  const [reason, setReason] = useState("");
  const [everybody, setEverybody] = useState(false);
  const [busy, run] = useBusy();
  const submit = (event: Event) => {
    event.preventDefault();
    void run(() => session.api.warn(person, reason.trim(), everybody)).then((done) => done && close());
  };
  return (
    <details class="fold">
      <summary>{text.person.warn}</summary>
      <form class="form" onSubmit={submit}>
        <label class="field">
          <span>{text.person.warnReason}</span>
          <input required maxLength={reasonMax} value={reason} onInput={(event) => setReason(event.currentTarget.value)} />
        </label>
        <label class="check">
          <input type="checkbox" checked={everybody} onChange={(event) => setEverybody(event.currentTarget.checked)} />
          <span>{text.person.warnPublic}</span>
        </label>
        <button type="submit" class="plain" disabled={busy}>
          {text.person.warn}
        </button>
      </form>
    </details>
  );
}
