import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Problem } from "../client/core/problem.ts";
import type { Visibility } from "../client/core/view.ts";
import { keepInvitation } from "../client/room/invitations.ts";
import { nodeFor } from "../client/room/kept.ts";
import { language, text } from "../text/text.ts";
import { freshKey, VisibilityField } from "./admission.tsx";
import type { Draft } from "./details.tsx";
import { blank, DetailsFields, detailsOf } from "./details.tsx";
import { Dialog } from "./dialog.tsx";
import { useApp, useBusy, useStore } from "./hooks.ts";
import { Legal } from "./legal.tsx";
import { NameField, useName } from "./name.tsx";
import { StartField } from "./planned.tsx";
import { RegionsField, useRegions } from "./regions.tsx";

/** Create asks what a new room is about, opens it or schedules it, and goes there. */
export function Create({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const [name, setName] = useName();
  const [draft, setDraft] = useState<Draft>({ ...blank, language });
  const [later, setLater] = useState(false);
  const [at, setAt] = useState("");
  const regions = useRegions();
  const [within, setWithin] = useState<string[] | null>(null);
  const usual = useStore(app.state).door?.visibility;
  const [chosen, setChosen] = useState<Visibility>();
  const visibility = chosen ?? usual;
  const [busy, run] = useBusy();
  const [unavailable, setUnavailable] = useState(false);

  const submit = (event: Event) => {
    event.preventDefault();
    void run(async () => {
      await app.identify(name);
      const startsAt = later ? { startsAt: new Date(at).toISOString() } : {};
      if (regions && within) app.route.move([nodeFor(regions, within)]);
      const key = visibility === "private" ? freshKey() : "";
      const admission = { ...(visibility !== usual && visibility && { visibility }), ...(key !== "" && { admission: { key } }) };
      const room = await app.api.createRoom({ ...detailsOf(draft), ...startsAt, ...admission, ...(within ? { regions: within } : {}) }).catch((error: unknown) => {
        if (!(error instanceof Problem) || !["log-unavailable", "outcome-unknown"].includes(error.slug)) throw error;
      });
      setUnavailable(!room); // this stays in the form, because the outage outlasts a note
      if (!room) return;
      if (key !== "") keepInvitation(room.id, key);
      app.go(`/r/${room.id}`, later ? null : room.id);
    });
  };

  return (
    <Dialog title={text.create.title} close={close}>
      <form class="form" onSubmit={submit}>
        <p class="soft">{text.create.lead}</p>
        <DetailsFields draft={draft} change={setDraft} open={false}>
          {regions && <RegionsField regions={regions} chosen={within} choose={setWithin} />}
        </DetailsFields>
        {visibility && <VisibilityField value={visibility} change={setChosen} />}
        <fieldset class="choice row">
          <legend>{text.create.begins}</legend>
          <label class="check">
            <input type="radio" name="begins" checked={!later} onChange={() => setLater(false)} />
            <span>{text.create.now}</span>
          </label>
          <label class="check">
            <input type="radio" name="begins" checked={later} onChange={() => setLater(true)} />
            <span>{text.create.later}</span>
          </label>
        </fieldset>
        {later && <StartField value={at} change={setAt} />}
        <NameField value={name} change={setName} />
        {unavailable && <p role="alert">{text.create.unavailable}</p>}
        <div class="actions">
          <button type="button" class="plain" onClick={close}>
            {text.create.cancel}
          </button>
          <button type="submit" class="primary" disabled={busy}>
            {later ? text.create.schedule : text.create.submit}
          </button>
        </div>
        <Legal />
      </form>
    </Dialog>
  );
}
