import type { ComponentChildren, JSX } from "preact";
import { useEffect, useId, useState } from "preact/hooks";
import { segment } from "../../client/core/calls.ts";
import type { Role, View } from "../../client/core/view.ts";
import { moderates, onStage, outranks, roleOf } from "../../client/core/view.ts";
import { setsVolume } from "../../client/media/platform.ts";
import { following } from "../../client/room/following.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { Marks } from "../host/marks.tsx";
import { reasonMax, Removal, Silence } from "../host/sanctions.tsx";
import { Avatar, BotTag } from "../shared/avatar.tsx";
import { Bio } from "../shared/bio.tsx";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { FollowButton } from "../shared/follow.tsx";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { HostLink, useHostPage } from "../shared/host-link.tsx";
import { Check, Door, Flag, Mic, MicOff, Steps } from "../shared/icons.tsx";
import { SavedSwitch } from "../shared/saved-switch.tsx";
import { identifiable } from "./identifiable.ts";
import { interpreterLabel } from "./people.tsx";
import { lastingRole } from "../shared/ownership.ts";
import { MenuItem, MoreOptions } from "../shared/menu-item.tsx";
import type { Chosen } from "./sheets.ts";
import { isSilenced, whyNoPlace } from "./offers.ts";

/** An action that the moderator must confirm. */
type Confirmable = "remove" | "ban" | "cohost" | "host";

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
  const [action, confirm] = useState<Confirmable | null>(null);
  const exempt = view.participants[person.user]?.exempt === true || view.exempted?.includes(person.user) === true;
  const follow = role === "host" || followed || (onStage(role) && !bot);
  const name = <bdi translate={false}>{person.name}</bdi>;
  const promotes = action === "cohost" || action === "host";
  if (commands && action && (!promotes || onStage(role))) {
    const titles = { remove: text.person.remove, ban: text.moderation.ban, cohost: text.person.toCohost, host: text.person.handOver };
    return (
      <Dialog title={titles[action]} close={close}>
        <div class="sheet-person">
          <Avatar user={person.user} name={person.name} picture={listed?.avatar} />
          <strong class="row-words">
            <span>{name}</span>
          </strong>
        </div>
        {promotes ? (
          <Promotion session={session} person={person} role={action} close={close} />
        ) : (
          <Removal session={session} person={person} bans={action === "ban"} close={close} />
        )}
      </Dialog>
    );
  }
  const props = { session, view, person, role, close, confirm };
  const reporting = !self && identifiable(session) && <MenuItem icon={<Flag />} label={text.person.report} onClick={report} />;
  const personal = (
    <>
      {follow && <FollowButton host={person.user} name={person.name} speaker={role !== "host" || view.show !== undefined} plain />}
      {joined && !self && onStage(role) && setsVolume() && <Loudness session={session} user={person.user} />}
    </>
  );
  return (
    <Dialog title={name} close={close}>
      <div class="sheet-person">
        <Avatar user={person.user} name={person.name} {...(!commands && { size: "large" })} picture={listed?.avatar} />
        <div>
          <p class="soft">
            <span class={moderates(role) ? "role-badge" : undefined}>{interpreterLabel(view, person.user) || text.roles[role]}</span>
            {isSilenced(view, person.user) && ` · ${text.moderation.silenced}`}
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
          {linked && role === "host" && <HostLink user={view.show ?? person.user}>{text.hostPage.view}</HostLink>}
        </div>
      </div>
      {commands && (
        <div class="host-actions">
          <UsualCommands {...props} />
          {reporting}
        </div>
      )}
      {commands && !moderates(role) && view.policy?.loudnessCeiling !== "off" && (exempt || lastingRole(session) !== "speaker") && (
        <SavedSwitch
          label={text.moderation.exempt}
          lead={text.moderation.exemptLead}
          checked={exempt}
          save={(on) => session.api.send(on ? "PUT" : "DELETE", `/participants/${segment(person.user)}/exemption`)}
        />
      )}
      {commands ? (
        <MoreOptions>
          <OtherCommands {...props} />
          {personal}
        </MoreOptions>
      ) : (
        <>
          {personal}
          <div class="stack">{reporting}</div>
        </>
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

interface CommandProps {
  session: Session;
  view: View;
  person: Chosen;
  role: Role;
  confirm: (action: Confirmable) => void;
  close: () => void;
}

/** useCommand returns a function that renders a button, which runs a command and closes the sheet. */
function useCommand(close: () => void): (icon: JSX.Element | null, label: string, work: () => Promise<unknown>, disabled?: boolean) => JSX.Element {
  const [busy, run] = useBusy();
  return (icon, label, work, disabled = false) => (
    <MenuItem icon={icon} label={label} disabled={busy || disabled} onClick={() => void run(work).then((done) => done && close())} />
  );
}

/** UsualCommands are a moderator's frequent and urgent actions on a user with a lower role. */
function UsualCommands({ session, view, person, confirm, close }: CommandProps): JSX.Element {
  const { user, name } = person;
  const button = useCommand(close);
  const speaker = view.participants[user];
  const demotes = mayDemote(session, view, user);
  return (
    <>
      {speaker ? (
        <>
          {button(<MicOff />, text.person.mute, () => session.api.mute(user), speaker.muted)}
          {demotes && button(<Steps />, text.person.toListeners, () => session.api.setRole(user, "listener"))}
          <Silence session={session} person={person} silenced={speaker.silenced === true} close={close} />
        </>
      ) : (
        <div class="stack">
          {view.requests[user]
            ? button(<Check />, text.queue.approve({ name }), () => session.api.approve(user), whyNoPlace(view) !== "")
            : button(<Mic />, text.person.invite, () => session.api.invite(user), view.invitations[user] !== undefined)}
          {whyNoPlace(view) && <p class="soft fine">{whyNoPlace(view)}</p>}
          {isSilenced(view, user) && <Silence session={session} person={person} silenced close={close} />}
        </div>
      )}
      {demotes && <MenuItem icon={<Door />} label={text.person.remove} onClick={() => confirm("remove")} />}
    </>
  );
}

/** OtherCommands are a moderator's remaining actions. */
function OtherCommands({ session, view, person, role, confirm, close }: CommandProps): JSX.Element {
  const { user } = person;
  const button = useCommand(close);
  const host = lastingRole(session) === "host";
  const demotes = mayDemote(session, view, user);
  return (
    <div class="stack">
      {host && role === "speaker" && <MenuItem icon={null} label={text.person.toCohost} onClick={() => confirm("cohost")} />}
      {host && role === "cohost" && button(null, text.person.toSpeaker, () => session.api.setRole(user, "speaker"))}
      {session.role === "host" && onStage(role) && <MenuItem icon={null} label={text.person.handOver} onClick={() => confirm("host")} />}
      {demotes && <MenuItem icon={null} label={text.moderation.ban} onClick={() => confirm("ban")} />}
      {view.participants[user]?.muted === false && (
        <Because draft={`mute ${user}`} label={text.person.muteWhy} act={(reason) => session.api.mute(user, reason)} close={close} />
      )}
      {!onStage(role) && view.requests[user] && (
        <Because draft={`deny ${user}`} label={text.person.denyWhy} act={(reason) => session.api.deny(user, reason)} close={close} />
      )}
      {demotes && <Warn session={session} person={person} close={close} />}
    </div>
  );
}

/** Promotion confirms that a user gets a moderator's role. */
function Promotion({ session, person, role, close }: { session: Session; person: Chosen; role: "cohost" | "host"; close: () => void }): JSX.Element {
  const [busy, run] = useBusy();
  const label = role === "host" ? text.person.handOverSure : text.moderation.cohostSure;
  const promote = () => void run(() => session.api.setRole(person.user, role)).then((done) => done && close());
  return (
    <>
      <p>{role === "host" ? text.person.handOverLead : text.moderation.cohostLead}</p>
      <Footer>
        <button type="button" class="plain" onClick={close}>
          {text.room.keep}
        </button>
        <button type="button" class="primary" disabled={busy} onClick={promote}>
          {label({ name: person.name })}
        </button>
      </Footer>
    </>
  );
}

interface BecauseProps {
  draft: string; // the key of the form's draft
  label: string;
  act: (reason: string) => Promise<unknown>;
  close: () => void;
  children?: ComponentChildren; // further fields
}

/** Because asks for a reason, and runs a command with it. */
function Because(props: BecauseProps): JSX.Element {
  const [{ reason }, change, discard] = useDraft(props.draft, () => ({ reason: "" }));
  const [expanded, setExpanded] = useState(false);
  const [busy, run] = useBusy();
  const form = useId();
  const submit = (event: Event) => {
    event.preventDefault();
    void run(() => props.act(reason.trim()).then(discard)).then((done) => done && props.close());
  };
  return (
    <details class="fold" onToggle={(event) => setExpanded(event.currentTarget.open)}>
      <summary>{props.label}</summary>
      <form id={form} class="form" onSubmit={submit}>
        <label class="field">
          <span>{text.person.warnReason}</span>
          <input name="reason" dir="auto" required maxLength={reasonMax} value={reason} onInput={(event) => change({ reason: event.currentTarget.value })} />
        </label>
        {props.children}
      </form>
      {expanded && (
        <SubmitFooter form={form} busy={busy} label={props.label} />
      )}
    </details>
  );
}

function Warn({ session, person, close }: { session: Session; person: Chosen; close: () => void }): JSX.Element {
  const [everybody, setEverybody] = useState(false);
  return (
    <Because draft={`warn ${person.user}`} label={text.person.warn} act={(reason) => session.api.warn(person, reason, everybody)} close={close}>
      <CheckField label={text.person.warnPublic} checked={everybody} change={setEverybody} />
    </Because>
  );
}
