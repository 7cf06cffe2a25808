import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { segment } from "../../client/core/calls.ts";
import { Problem } from "../../client/core/problem.ts";
import type { Schema } from "../../client/core/schema.ts";
import "../../style/announcements.css";
import { text } from "../../text/text.ts";
import { Dialog, GoBack } from "../shared/dialog.tsx";
import { useDraft } from "../shared/draft.ts";
import { markField } from "../shared/field-error.ts";
import { Confirmation, SubmitFooter } from "../shared/footers.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";
import { icon } from "../shared/icons.tsx";
import { SavedSwitch } from "../shared/saved-switch.tsx";

type Connection = Schema<"ConnectedService">;
type Service = Connection["service"];
type Response = Schema<"ConnectedServices">;
type Change = { url?: string; token?: string; events?: string[] };

const names: Record<Service, string> = { discord: "Discord", slack: "Slack", mastodon: "Mastodon" };
const Megaphone = icon("M4 10v4h4l9 4.5v-13L8 10Z", "M8 14v5", "M20 10.5v3");

/** AnnouncementsButton opens the services in which the rooms of a user or a show are announced. */
export function AnnouncementsButton({ owner }: { owner: string }): JSX.Element {
  const [shown, show] = useState(false);
  return (
    <>
      <button type="button" class="plain" onClick={() => show(true)}>
        <Megaphone />
        {text.announcements.title}
      </button>
      {shown && <Announcements owner={owner} close={() => show(false)} />}
    </>
  );
}

function Announcements({ owner, close }: { owner: string; close: () => void }): JSX.Element | null {
  const app = useApp();
  const [busy, run] = useBusy();
  const [connections, setConnections] = useState<Connection[]>();
  const [step, setStep] = useState<{ kind: "connect" | "disconnect"; service: Service } | null>(null);
  const base = `/v1/hosts/${segment(owner)}/announcements` as const;
  const back = () => setStep(null);
  const apply = async (request: Promise<Response>) => {
    const { services } = await request;
    setConnections(services);
    return services;
  };
  const save = (service: Service, change: Change) => apply(app.api.request("PUT", `${base}/${segment(service)}`, change));
  const test = async (service: Service) => {
    const services = await apply(app.api.request("POST", `${base}/${segment(service)}/test`));
    const failure = services.find((each) => each.service === service)?.failure;
    if (failure) app.say(text.announcements.failures[failure]);
    else app.note(service === "mastodon" ? text.announcements.testedMastodon : text.announcements.tested);
  };
  useEffect(() => void app.attempt(() => apply(app.api.request("GET", base))).then((loaded) => loaded || close()), []);
  if (connections === undefined) return null;
  if (step?.kind === "connect") {
    const events = connections.find(({ service }) => service === step.service)?.events ?? ["live"];
    return (
      <GoBack.Provider value={back}>
        <ConnectSheet owner={owner} service={step.service} save={(change) => save(step.service, { ...change, events }).then(back)} close={close} />
      </GoBack.Provider>
    );
  }
  if (step) {
    const disconnect = () => void run(() => apply(app.api.request("DELETE", `${base}/${segment(step.service)}`)).then(back));
    const lead = text.announcements.disconnectLead({ service: names[step.service] });
    return <Confirmation label={text.announcements.disconnect} lead={lead} busy={busy} confirm={disconnect} cancel={back} />;
  }
  return (
    <Dialog title={text.announcements.title} close={close}>
      <p>{text.announcements.lead}</p>
      {(Object.keys(names) as Service[]).map((service) => {
        const connection = connections.find((each) => each.service === service);
        return (
          <section key={service} class="announcement" aria-label={names[service]}>
            <h3 translate={false}>
              {names[service]} {connection && <small class="soft">{connection.server}</small>}
            </h3>
            {connection && <Settings connection={connection} save={(events) => save(service, { events })} />}
            <div class="actions start">
              {connection && (
                <button type="button" class="plain" disabled={busy} onClick={() => void run(() => test(service))}>
                  {text.announcements.test}
                </button>
              )}
              {(!connection || connection.failure) && (
                <button type="button" class="plain" onClick={() => setStep({ kind: "connect", service })}>
                  {connection ? text.announcements.reconnect : text.announcements.connectTo({ service: names[service] })}
                </button>
              )}
              {connection && (
                <button type="button" class="plain danger-words" onClick={() => setStep({ kind: "disconnect", service })}>
                  {text.announcements.disconnect}
                </button>
              )}
            </div>
          </section>
        );
      })}
    </Dialog>
  );
}

function Settings({ connection, save }: { connection: Connection; save: (events: string[]) => Promise<unknown> }): JSX.Element {
  const { events, failure, stopped } = connection;
  return (
    <>
      {failure && (
        <p class="notice">
          {text.announcements.failures[failure]} {stopped && text.announcements.stopped}
        </p>
      )}
      {(["scheduled", "replay"] as const).map((kind) => (
        <SavedSwitch
          key={kind}
          label={text.announcements[kind]}
          lead=""
          checked={events.includes(kind)}
          save={(on) => save([...new Set(["live", ...events, kind])].filter((each) => on || each !== kind))}
        />
      ))}
    </>
  );
}

interface ConnectProps {
  owner: string;
  service: Service;
  save: (change: Change) => Promise<unknown>;
  close: () => void;
}

function ConnectSheet({ owner, service, save, close }: ConnectProps): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const [draft, change, discard] = useDraft(`announce ${owner} ${service}`, () => ({ url: "", token: "" }));
  const mastodon = service === "mastodon";
  const connect = async () => {
    try {
      await save(draft);
      discard();
    } catch (error) {
      if (!(error instanceof Problem) || error.slug !== "invalid") throw error;
      const words = mastodon ? text.announcements.invalidServer : text.announcements.invalidUrl;
      markField("url", words);
      app.say(words);
    }
  };
  const submit = (event: Event) => {
    event.preventDefault();
    void run(connect);
  };
  const field = (name: "url" | "token", label: string) => (
    <label class="field">
      <span>{label}</span>
      <input
        name={name}
        dir="ltr"
        required
        autocomplete="off"
        autocapitalize="none"
        spellcheck={false}
        value={draft[name]}
        onInput={(event) => change({ [name]: event.currentTarget.value })}
      />
    </label>
  );
  return (
    <Dialog title={text.announcements.connectTo({ service: names[service] })} close={close}>
      <form id="announce-form" class="form" onSubmit={submit}>
        <p>{text.announcements.steps[service]}</p>
        {field("url", mastodon ? text.announcements.server : text.announcements.url)}
        {mastodon && field("token", text.announcements.token)}
        <p class="soft">{text.announcements.secret}</p>
        <SubmitFooter form="announce-form" busy={busy} label={text.announcements.connect} />
      </form>
    </Dialog>
  );
}
