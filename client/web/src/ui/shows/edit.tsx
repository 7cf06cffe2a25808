import type { JSX } from "preact";
import { useRef } from "preact/hooks";
import type { Show } from "../../client/core/shows.ts";
import { ShowApi } from "../../client/core/shows.ts";
import { text } from "../../text/text.ts";
import { squareOf } from "../settings/square.ts";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";
import { nameMax } from "../shared/name.tsx";
import { loadOwnShows } from "../shared/own-shows.ts";

/** EditShowSheet changes a show's name, description and cover. Without a show, it creates one and opens its page. */
export function EditShowSheet({ show, close }: { show?: Show; close: () => void }): JSX.Element {
  const app = useApp();
  const blank = () => ({ name: show?.name ?? "", bio: show?.bio ?? "", file: undefined as File | undefined, noCover: false });
  const [{ name, bio, file, noCover }, change, discard] = useDraft(`show ${show?.user}`, blank);
  const id = useRef(show?.user); // another attempt after a failed upload must not create a second show
  const [busy, run] = useBusy();
  const finish = () => {
    discard();
    close();
  };
  const save = async () => {
    const cover = file && (await squareOf(file));
    const fields = { name: name.trim(), bio: bio.trim() };
    const { user } = await (id.current ? new ShowApi(app.api, id.current).edit(fields) : app.api.request<Show>("POST", "/v1/shows", fields));
    id.current = user;
    if (cover || noCover) await app.api.setAvatar(cover ?? null, user);
    app.profiles.renew([user]);
    await loadOwnShows(app);
    finish();
    if (!show) app.go(`/u/${user}`);
  };
  const submit = (event: Event) => {
    event.preventDefault();
    void run(save);
  };
  return (
    <Dialog title={show ? text.shows.edit : text.shows.create} close={close}>
      <form id="show-form" class="form" onSubmit={submit}>
        {!show && <p class="soft">{text.shows.createLead}</p>}
        <label class="field">
          <span>{text.shows.name}</span>
          <input
            dir="auto"
            name="name"
            required
            autocomplete="off"
            maxLength={nameMax}
            value={name}
            onInput={(event) => change({ name: event.currentTarget.value })}
          />
        </label>
        <label class="field">
          <span>{text.shows.description}</span>
          <textarea dir="auto" name="bio" rows={3} maxLength={280} value={bio} onInput={(event) => change({ bio: event.currentTarget.value })} />
        </label>
        <label class="field">
          <span>{text.shows.cover}</span>
          <input type="file" accept="image/*" onChange={(event) => change({ file: event.currentTarget.files?.[0] })} />
          <small class="soft">{text.profile.pictureLead}</small>
        </label>
        {show?.avatar && !file && <CheckField label={text.shows.noCover} checked={noCover} change={(on) => change({ noCover: on })} />}
        <SubmitFooter form="show-form" busy={busy} cancel={finish} label={show ? text.create.save : text.shows.submit} />
      </form>
    </Dialog>
  );
}
