import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { OwnProfile } from "../../client/core/api.ts";
import { text } from "../../text/text.ts";
import { Avatar } from "../shared/avatar.tsx";
import { CheckField } from "../shared/check-field.tsx";
import { SubmitFooter } from "../shared/footers.tsx";
import { DeleteProfileSheet, SignOutSheet, TransferSheet } from "./devices.tsx";
import { Dialog, GoBack } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { useApp, useBusy, useStore } from "../shared/hooks.ts";
import { HostLink } from "../shared/host-link.tsx";
import { nameMax } from "../shared/name.tsx";
import { ExportLink } from "./export-link.tsx";
import { isOwnGuest } from "./guest.ts";
import { RecoverySheet } from "./recovery.tsx";
import { squareOf } from "./square.ts";
import { useOwnShows } from "../shared/own-shows.ts";
import { EditShowSheet } from "../shows/edit.tsx";
import "../../style/profile.css";

const sheets = { show: EditShowSheet, transfer: TransferSheet, recovery: RecoverySheet, "sign-out": SignOutSheet, delete: DeleteProfileSheet };

/** ProfileSheet is what others see of this person. fixed is set while a room keeps showing the earlier name and picture. */
export function ProfileSheet({ fixed = false, close }: { fixed?: boolean; close: () => void }): JSX.Element {
  const app = useApp();
  const [stored, setProfile] = useState<OwnProfile | null>(null);
  const [edits, change, discard] = useDraft<Partial<OwnProfile>>("profile", () => ({}));
  const profile = stored && { ...stored, ...edits };
  const [failed, setFailed] = useState(false); // signing out must remain possible during an outage
  const { identity } = useStore(app.state);
  const [sheet, open] = useState<keyof typeof sheets | null>(null);
  const [busy, run] = useBusy();
  const inLobby = location.pathname === "/";
  const shows = useOwnShows(inLobby);
  useEffect(() => {
    void app.attempt(async () => setProfile(await app.api.profile())).then((done) => setFailed(!done));
  }, []);
  useEffect(() => void (!identity && !sheet && close()), [!identity]); // signed out on another device
  const again = async () => {
    const next = await app.api.profile();
    app.profiles.renew([next.user]);
    setProfile(next);
  };
  const picture = (file: File | undefined) =>
    void run(async () => {
      await app.api.setAvatar(file ? await squareOf(file) : null);
      await again();
    });
  const save = async ({ name = "", bio = "", hidden }: OwnProfile) => {
    const next = await app.api.editProfile({ name: name.trim(), bio: bio.trim(), hidden });
    app.profiles.renew([next.user]);
    if (next.name) app.renamed(next.name); // as the node has sanitized it
  };
  const submit = (event: Event) => {
    event.preventDefault();
    if (!profile) return;
    void run(() => save(profile)).then((done) => {
      if (!done) return;
      discard();
      close();
      app.note(text.profile.kept);
    });
  };
  const Inner = sheet && sheets[sheet];
  if (Inner) return <GoBack.Provider value={() => open(null)}><Inner close={close} /></GoBack.Provider>;
  const guest = isOwnGuest(identity);
  return (
    <Dialog title={text.profile.title} close={close}>
      {profile && (
        <form id="profile-form" class="form" onSubmit={submit}>
          {fixed && <p class="soft fine">{text.profile.fixed}</p>}
          <div class="sheet-person">
            <Avatar user={profile.user} name={profile.name ?? ""} size="large" picture={profile.avatar ?? ""} />
            <label class="field">
              <span>{text.profile.picture}</span>
              <input type="file" accept="image/*" disabled={busy} onChange={({ currentTarget: { files } }) => files?.[0] && picture(files[0])} />
              <small class="soft">{text.profile.pictureLead}</small>
            </label>
          </div>
          {profile.avatar && (
            <button type="button" class="link" disabled={busy} onClick={() => picture(undefined)}>
              {text.profile.noPicture}
            </button>
          )}
          <label class="field">
            <span>{text.name.label}</span>
            <input
              dir="auto"
              name="name"
              required
              maxLength={nameMax}
              autocomplete="nickname"
              value={profile.name ?? ""}
              onInput={(event) => change({ name: event.currentTarget.value })}
            />
          </label>
          <label class="field">
            <span>{text.profile.bio}</span>
            <input name="bio" dir="auto" maxLength={280} value={profile.bio ?? ""} onInput={(event) => change({ bio: event.currentTarget.value })} />
          </label>
          <CheckField
            kind="switch"
            label={text.profile.hidden}
            lead={text.profile.hiddenLead}
            checked={profile.hidden}
            change={(on) => change({ hidden: on })}
          />
          <SubmitFooter form="profile-form" busy={busy} label={text.create.save} />
        </form>
      )}
      <div class="stack">
        {profile && inLobby && (
          <>
            <HostLink user={profile.user} class="plain own-page">
              {text.hostPage.own}
            </HostLink>
            {shows.map(({ user, name }) => (
              <HostLink key={user} user={user} class="plain own-page">
                <bdi translate={false}>{name}</bdi>
              </HostLink>
            ))}
            <button type="button" class="plain" onClick={() => open("show")}>
              {text.shows.create}
            </button>
          </>
        )}
        {profile && guest && (
          <>
            <button type="button" class="plain" onClick={() => open("transfer")}>
              {text.devices.add}
            </button>
            <button type="button" class="plain" onClick={() => open("recovery")}>
              {text.recovery.title}
            </button>
          </>
        )}
        {profile && <ExportLink owner={profile.user} />}
        {(profile || failed) && (
          <button type="button" class="plain" onClick={() => open("sign-out")}>
            {text.devices.signOut}
          </button>
        )}
        {profile && (
          <button type="button" class="plain danger-words" onClick={() => open("delete")}>
            {text.profile.delete}
          </button>
        )}
      </div>
    </Dialog>
  );
}
