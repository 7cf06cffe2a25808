import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { languageName } from "../../client/core/captions.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { explain } from "../../text/explain.ts";
import { locale, text } from "../../text/text.ts";
import { spoken } from "./details.tsx";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useBusy } from "../shared/hooks.ts";
import { lastingRole } from "../shared/ownership.ts";
import { RevokedNote } from "./revoked-note.tsx";
import { Link } from "../room/share.tsx";
import { TranslationSetup } from "./translation-setup.tsx";

/** Setup is the response of the room's route /captions/settings. */
interface Setup {
  recognizer: boolean;
  recognizerAvailable: boolean;
  devices?: boolean; // missing at a node of release 0.9.0
  language: string; // of the recognizer, and of lines that name none
  translations?: string[]; // missing at a node of release 0.9.0
  translationAvailable: boolean;
}

/** CaptionsSheet lets hosts and co-hosts switch automatic captions, choose translations and manage the caption URL. */
export function CaptionsSheet({ session, view, close }: { session: Session; view: View; close: () => void }): JSX.Element {
  return (
    <Dialog title={text.captions.setUp} close={close}>
      <Services session={session} view={view} />
      <CaptionURL session={session} view={view} />
    </Dialog>
  );
}

function Services({ session, view }: { session: Session; view: View }): JSX.Element {
  const [setup, setSetup] = useState<Setup | null>(null);
  const [failure, setFailure] = useState("");
  const [busy, run] = useBusy();
  useEffect(() => {
    let stale = false; // a response must not replace the result of a later change
    if (busy) return;
    session.api.send<Setup>("GET", "/captions/settings").then(
      (loaded) => stale || setSetup(loaded),
      (error: unknown) => setFailure(explain(error)),
    );
    return () => void (stale = true);
  }, [session, JSON.stringify(view.captions), busy]);
  if (!setup) return <p class="soft">{failure || text.captions.loading}</p>;
  const change = (patch: Partial<Setup>) => void run(async () => setSetup(await session.api.send<Setup>("PATCH", "/captions/settings", patch)));
  return (
    <>
      <Recognizer view={view} setup={setup} busy={busy} change={change} />
      <TranslationSetup
        session={session}
        view={view}
        chosen={setup.translations ?? []}
        available={setup.translationAvailable}
        change={(translations) => change({ translations })}
      />
    </>
  );
}

function Recognizer({ view, setup, busy, change }: { view: View; setup: Setup; busy: boolean; change: (patch: Partial<Setup>) => void }): JSX.Element {
  const { recognizer: on = false, recognizerProblem: problem } = view.captions ?? {};
  const devices = view.captions?.devices !== undefined;
  const serves = setup.recognizerAvailable || on;
  if (!serves && setup.devices === undefined) return <p class="soft">{text.captions.unavailable}</p>;
  const current = setup.language === "und" ? "" : setup.language;
  return (
    <>
      {serves && (
        <CheckField
          kind="switch"
          label={text.captions.automatic}
          lead={`${text.captions.automaticLead} ${text.captions.machineLead}`}
          checked={on}
          aria-busy={busy}
          change={(recognizer) => change({ recognizer })}
        />
      )}
      {(!serves || devices) && (
        <CheckField
          kind="switch"
          label={text.captions.devices}
          lead={text.captions.devicesLead}
          checked={devices}
          aria-busy={busy}
          change={(wanted) => change({ devices: wanted, ...(wanted && current === "" && { language: locale }) })}
        />
      )}
      <p class="soft" role="status">
        {problem && (problem === "waiting" ? text.captions.waitingForRecognizer : text.captions.recognizerFails)}
      </p>
      <label class="field">
        {text.captions.spoken}
        <select value={current} onChange={(event) => change({ language: event.currentTarget.value })}>
          {current === "" && <option value="">{text.captions.unspecified}</option>}
          {[...new Set([current || "en", ...spoken])].map((tag) => (
            <option key={tag} value={tag} lang={tag}>
              {languageName(tag)}
            </option>
          ))}
        </select>
      </label>
    </>
  );
}

/** CaptionURL shows a new URL only until the sheet closes, because another host may replace it without notice. */
function CaptionURL({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const [url, setURL] = useState("");
  const [busy, run] = useBusy();
  const exists = view.captions?.url === true;
  useEffect(() => {
    if (!exists) setURL("");
  }, [exists]);
  const mayCreate = !view.recording || lastingRole(session) !== "speaker";
  if (!mayCreate && !exists) return null;
  const create = () => void run(async () => setURL((await session.api.send<{ url: string }>("POST", "/captions/url")).url));
  return (
    <div class="share-link">
      {url === "" ? <h3>{text.captions.url}</h3> : <Link label={text.captions.url} url={url} title={view.title} main />}
      <RevokedNote view={view} link="captionUrl" />
      <p class="soft fine">{text.captions.urlLead}</p>
      {exists && <p class="soft fine">{text.captions.once}</p>}
      <div class="actions start">
        {url === "" && mayCreate && (
          <Footer>
            <button type="button" class="plain" disabled={busy} onClick={create}>
              {text.captions.create}
            </button>
          </Footer>
        )}
        {exists && (
          <button type="button" class="plain" disabled={busy} onClick={() => void run(() => session.api.revokeCaptionUrl())}>
            {text.captions.revoke}
          </button>
        )}
      </div>
    </div>
  );
}
