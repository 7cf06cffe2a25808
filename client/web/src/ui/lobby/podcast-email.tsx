import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { text } from "../../text/text.ts";
import { useApp, useBusy } from "../shared/hooks.ts";

/** PodcastEmail edits the address to which podcast directories send the code that proves who owns the feed. */
export function PodcastEmail(): JSX.Element | null {
  const app = useApp();
  const [email, setEmail] = useState<string | null>(null);
  const [busy, run] = useBusy();
  useEffect(() => void app.attempt(async () => setEmail((await app.api.profile()).podcastEmail ?? "")), []);
  if (email === null) return null;
  const submit = (event: Event) => {
    event.preventDefault();
    void run(() => app.api.editProfile({ podcastEmail: email })).then((done) => done && app.note(text.replay.saved));
  };
  return (
    <form class="form" onSubmit={submit}>
      <label class="field">
        <span>{text.hostPage.email}</span>
        <input type="email" dir="ltr" maxLength={254} value={email} onInput={(event) => setEmail(event.currentTarget.value)} />
        <small class="soft">{text.hostPage.emailLead}</small>
      </label>
      <div class="actions start">
        <button type="submit" class="plain" disabled={busy}>
          {text.create.save}
        </button>
      </div>
    </form>
  );
}
