import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { App } from "../../app.ts";
import { createRecoveryKey, recoveryCreated, transferLinkOf } from "../../client/core/account.ts";
import { claimsOf } from "../../client/core/api.ts";
import { Problem, Said } from "../../client/core/problem.ts";
import { hasStorage, readStored, store } from "../../client/room/storage.ts";
import "../../style/devices.css";
import { withoutMarks } from "../../text/marks.ts";
import { locale, text } from "../../text/text.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useApp, useBusy, useCopy, useStore } from "../shared/hooks.ts";
import { Copy } from "../shared/icons.tsx";
import { saveFile } from "../shared/save-file.ts";
import { useShareOrigin } from "../shared/links.ts";
import { isOwnGuest, withCookies } from "./guest.ts";

/** statusKey names the stored status of the user's link: "saved", "unsaved", or none. The browser never stores the link itself. */
const statusKey = (user: string | undefined): string => `rotunda.recovery.${user}`;

/** markUnsaved records that a guest has not saved their current link. */
export function markUnsaved(user: string | undefined): void {
  store(statusKey(user), "unsaved");
}

/** hasSavedLink reports whether this browser knows that a guest has saved their current link. */
export function hasSavedLink(user: string | undefined): boolean {
  return readStored(statusKey(user)) === "saved";
}

/** newRecoveryKey creates the guest's recovery key, or replaces it. */
async function newRecoveryKey(app: App): Promise<string> {
  markUnsaved(app.state.value.identity?.user); // even a request that times out may have replaced the key
  try {
    return await withCookies(app, createRecoveryKey);
  } catch (error) {
    throw error instanceof Problem && error.slug === "upgrading" ? new Said(text.refused.unavailable) : error;
  }
}

/** RecoveryOffer asks a guest to save a recovery link, until they have saved one or have dismissed the offer for this occasion. */
export function RecoveryOffer({ after }: { after: "scheduling" | "publishing" }): JSX.Element | null {
  const app = useApp();
  const { identity, door } = useStore(app.state);
  const [open, setOpen] = useState(false);
  const [, render] = useState({});
  const [persistent] = useState(hasStorage);
  const status = statusKey(identity?.user);
  const dismissed = `${status}.${after}`;
  const applies = persistent && isOwnGuest(identity) && door?.guests !== false && readStored(dismissed) === null;
  const set = (key: string, value: string | null) => {
    store(key, value);
    render({});
  };
  // The stored status decides the first render, so the page moves only if the mesh knows better.
  useEffect(() => {
    if (!applies) return;
    recoveryCreated(app.api).then(
      (created) => readStored(status) !== "unsaved" && set(status, created ? "saved" : null),
      () => undefined,
    );
  }, [applies, status]);
  if (!applies || (!open && readStored(status) === "saved")) return null;
  return (
    <>
      <div class="recovery-offer">
        <p class="soft">{text.recovery.offer}</p>
        <div class="actions start">
          <button type="button" class="link" onClick={() => setOpen(true)}>
            {text.recovery.get}
          </button>
          <button type="button" class="link soft" onClick={() => set(dismissed, "dismissed")}>
            {text.recovery.dismiss}
          </button>
        </div>
      </div>
      {open && <RecoverySheet close={() => setOpen(false)} />}
    </>
  );
}

/** RecoverySheet creates the guest's first recovery link. It replaces an existing one only on request. */
export function RecoverySheet({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const [created, setCreated] = useState("");
  const [key, setKey] = useState("");
  const [busy, run] = useBusy();
  const create = async () => setKey(await newRecoveryKey(app));
  const load = async () => {
    const existing = await recoveryCreated(app.api);
    if (existing) setCreated(existing);
    else await create();
  };
  useEffect(() => void run(load), []);
  return (
    <Dialog title={text.recovery.title} close={close}>
      <div class="transfer-code">
        <p>{text.recovery.lead}</p>
        {key && <RecoveryLink secret={key} />}
        {!key && created && (
          <p class="transfer-warning">{text.recovery.exists({ time: new Date(created).toLocaleString(locale, { dateStyle: "long", timeStyle: "short" }) })}</p>
        )}
        {!key && (
          <Footer>
            <button type="button" class="plain" disabled={busy} onClick={() => void run(created ? create : load)}>
              {created ? text.recovery.replace : text.recovery.get}
            </button>
          </Footer>
        )}
      </div>
    </Dialog>
  );
}

/** ReplacedLink shows the link that has replaced the guest's recovery link when they signed out of all devices. */
export function ReplacedLink({ secret }: { secret: string }): JSX.Element {
  const app = useApp();
  return (
    <Dialog title={text.recovery.title} close={() => app.state.set({ recoveryKey: "" })}>
      <div class="transfer-code">
        <p>{text.recovery.replaced}</p>
        <RecoveryLink secret={secret} />
      </div>
    </Dialog>
  );
}

/** RecoveryLink shows a new link and the ways to save it. */
function RecoveryLink({ secret }: { secret: string }): JSX.Element {
  const origin = useShareOrigin();
  const copy = useCopy();
  const link = transferLinkOf(origin, secret);
  const saved = () => store(statusKey(claimsOf(secret).user), "saved");
  const download = () => {
    const content = withoutMarks(`${text.recovery.lead}\n\n${link}\n`);
    saveFile(`${new URL(origin).hostname}-recovery.txt`, new Blob([content], { type: "text/plain;charset=utf-8" }));
    saved();
  };
  return (
    <>
      {/* Browsers send a page's text to translation services, but not the value of a field. */}
      <label class="field" translate={false}>
        <span class="hidden">{text.recovery.title}</span>
        <input readOnly dir="ltr" autocomplete="off" spellcheck={false} value={link} onFocus={(event) => event.currentTarget.select()} onCopy={saved} />
      </label>
      <p class="transfer-warning">{text.recovery.secret}</p>
      <Footer>
        <button type="button" class="primary" onClick={() => void copy(link).then(saved)}>
          <Copy />
          {text.share.copy}
        </button>
        <button type="button" class="plain" onClick={download}>
          {text.recovery.download}
        </button>
      </Footer>
    </>
  );
}
