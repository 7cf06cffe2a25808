import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { hostLinkOf } from "../../client/core/place.ts";
import type { Member, Show } from "../../client/core/shows.ts";
import { day, text } from "../../text/text.ts";
import { Link } from "../room/share.tsx";
import { Avatar } from "../shared/avatar.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { Confirmation } from "../shared/footers.tsx";
import { useApp } from "../shared/hooks.ts";
import { useShareOrigin } from "../shared/links.ts";
import { useChange } from "./change.ts";

const nameOf = ({ name }: Member): string => name || text.name.unnamed;

/** TeamSheet lists a show's team. An owner can invite and remove members, and change their roles. */
export function TeamSheet({ show, close }: { show: Show; close: () => void }): JSX.Element {
  const me = useApp().state.value.identity?.user;
  const [busy, change] = useChange(show.user);
  const [removing, setRemoving] = useState<Member | null>(null);
  const manages = show.role === "owner";
  const owners = show.team.filter(({ role }) => role === "owner").length;
  if (removing) {
    const remove = () => void change((api) => api.remove(removing.user)).then(() => setRemoving(null));
    const lead = text.shows.removeLead({ name: nameOf(removing) });
    return <Confirmation label={text.shows.remove} lead={lead} busy={busy} confirm={remove} cancel={() => setRemoving(null)} />;
  }
  return (
    <Dialog title={text.shows.team} close={close}>
      <p class="soft">{text.shows.teamLead}</p>
      <ul class="team">
        {show.team.map((member) => {
          const owner = member.role === "owner";
          return (
            <li key={member.user}>
              <Avatar user={member.user} name={nameOf(member)} picture={member.avatar ?? ""} />
              <span>
                <bdi translate={false}>{nameOf(member)}</bdi>
                <small class="soft">{owner ? text.shows.owner : text.roles.host}</small>
              </span>
              {manages && (!owner || owners > 1) && (
                <div class="actions start" role="group" aria-label={nameOf(member)}>
                  <button type="button" class="plain" disabled={busy} onClick={() => void change((api) => api.setRole(member.user, owner ? "host" : "owner"))}>
                    {owner ? text.shows.toHost : text.shows.toOwner}
                  </button>
                  {member.user !== me && (
                    <button type="button" class="plain danger-words" disabled={busy} onClick={() => setRemoving(member)}>
                      {text.shows.remove}
                    </button>
                  )}
                </div>
              )}
            </li>
          );
        })}
      </ul>
      {manages && <Invitation show={show} />}
    </Dialog>
  );
}

/** Invitation creates and revokes the link that adds a host to the team. The node returns its key only once. */
function Invitation({ show }: { show: Show }): JSX.Element {
  const origin = useShareOrigin();
  const [key, setKey] = useState("");
  const [busy, change] = useChange(show.user);
  const expires = show.invitationExpires;
  const lead = expires ? `${text.shows.inviteLead} ${text.shows.expires({ date: day(expires) })}` : text.shows.inviteLead;
  const shown = expires && key !== "";
  return (
    <div class="share-link">
      {shown ? (
        <Link label={text.shows.invite} lead={lead} url={`${hostLinkOf(origin, show.user)}#key=${key}`} title={show.name ?? ""} main />
      ) : (
        <>
          <h3>{text.shows.invite}</h3>
          <p class="soft fine">{lead}</p>
        </>
      )}
      <div class="actions start">
        {!shown && (
          <button type="button" class="plain" disabled={busy} onClick={() => void change(async (api) => setKey((await api.invite()).key))}>
            {expires ? text.shows.replaceLink : text.shows.createLink}
          </button>
        )}
        {expires && (
          <button type="button" class="plain" disabled={busy} onClick={() => void change((api) => api.revokeInvitation())}>
            {text.shows.revokeLink}
          </button>
        )}
      </div>
    </div>
  );
}
