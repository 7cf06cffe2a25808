import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { OwnProfile } from "../../client/core/api.ts";
import type { Show, ShowEdit } from "../../client/core/shows.ts";
import { ShowApi } from "../../client/core/shows.ts";
import { locale, text } from "../../text/text.ts";
import { ExportLink } from "../settings/export-link.tsx";
import { CheckField } from "../shared/check-field.tsx";
import { useDraft } from "../shared/draft.ts";
import { SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";

/** The top-level categories of Apple Podcasts, by the keys of their translations. */
const categories = {
  arts: "Arts",
  business: "Business",
  comedy: "Comedy",
  education: "Education",
  fiction: "Fiction",
  government: "Government",
  health: "Health & Fitness",
  history: "History",
  family: "Kids & Family",
  leisure: "Leisure",
  music: "Music",
  news: "News",
  religion: "Religion & Spirituality",
  science: "Science",
  society: "Society & Culture",
  sports: "Sports",
  technology: "Technology",
  crime: "True Crime",
  film: "TV & Film",
};

/** PodcastSettings edits what the feed of the user or their show says to podcast directories. withoutMP3 means that they would refuse its audio. */
export function PodcastSettings({ show, withoutMP3 }: { show: Show | undefined; withoutMP3: boolean }): JSX.Element | null {
  const app = useApp();
  const [profile, setProfile] = useState<OwnProfile | Show | null>(show ?? null);
  const [edits, change, discard] = useDraft<Partial<OwnProfile>>(`podcast ${show?.user}`, () => ({}));
  const [busy, run] = useBusy();
  useEffect(() => void (show ?? app.attempt(async () => setProfile(await app.api.profile()))), []);
  const save = (fields: ShowEdit) => (show ? new ShowApi(app.api, show.user).edit(fields) : app.api.editProfile(fields));
  if (profile === null) return null;
  const { podcastEmail = "", podcastCategory, podcastExplicit, podcastRedirect = "" } = { ...profile, ...edits };
  const submit = (event: Event) => {
    event.preventDefault();
    void run(async () => {
      setProfile(await save({ podcastEmail, podcastCategory, podcastExplicit, podcastRedirect }));
      discard();
      app.note(text.replay.saved);
    });
  };
  const options = Object.entries(categories).map(([key, value]) => ({ value, label: text.podcastCategories[key as keyof typeof categories] }));
  options.sort((a, b) => a.label.localeCompare(b.label, locale));
  return (
    <form id="podcast-form" class="form" onSubmit={submit}>
      {withoutMP3 && <p class="notice">{text.hostPage.noMP3}</p>}
      <label class="field">
        <span>{text.hostPage.category}</span>
        <select value={podcastCategory} onChange={(event) => change({ podcastCategory: event.currentTarget.value })}>
          {options.map(({ value, label }) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
      </label>
      <CheckField kind="switch" label={text.hostPage.explicit} checked={podcastExplicit} change={(on) => change({ podcastExplicit: on })} />
      <label class="field">
        <span>{text.hostPage.email}</span>
        <input type="email" dir="ltr" maxLength={254} value={podcastEmail} onInput={(event) => change({ podcastEmail: event.currentTarget.value })} />
        <small class="soft">{text.hostPage.emailLead}</small>
      </label>
      <details class="fold" open={Boolean(profile.podcastRedirect)}>
        <summary>{text.hostPage.move}</summary>
        <label class="field">
          <span>{text.hostPage.redirect}</span>
          <input
            name="redirect"
            inputMode="url"
            dir="ltr"
            maxLength={2048}
            value={podcastRedirect}
            onInput={(event) => change({ podcastRedirect: event.currentTarget.value })}
          />
          <small class="soft">{text.hostPage.redirectLead}</small>
        </label>
      </details>
      <ExportLink owner={profile.user} />
      <SubmitFooter form="podcast-form" busy={busy} label={text.create.save} />
    </form>
  );
}
