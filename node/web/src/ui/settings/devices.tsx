import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { App } from "../../app.ts";
import type { Transfer } from "../../client/core/account.ts";
import { createTransfer, signOut, transferLinkOf } from "../../client/core/account.ts";
import { Problem, Said } from "../../client/core/problem.ts";
import { notificationsOf } from "../../notifications.ts";
import "../../style/devices.css";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { discardDrafts } from "../shared/draft.ts";
import { useApp, useBusy, useCopy, useNow } from "../shared/hooks.ts";
import { Copy } from "../shared/icons.tsx";
import { useShareOrigin } from "../shared/share-origin.ts";
import { QR } from "../room/share.tsx";

/** validToken returns the user's token. Any API call renews the token first if it has expired. */
export async function validToken(app: App): Promise<string> {
  await app.api.profile();
  return app.state.value.identity?.token ?? "";
}

/** TransferSheet shows the link and QR code that sign the guest in on another device. */
export function TransferSheet({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const origin = useShareOrigin();
  const copy = useCopy();
  const now = useNow(5_000);
  const [made, setMade] = useState<Transfer | null>(null);
  const [busy, run] = useBusy();
  const make = () =>
    void run(async () => {
      try {
        setMade(await createTransfer(await validToken(app)));
      } catch (error) {
        throw error instanceof Problem && error.slug === "forbidden" ? new Said(text.devices.noCookies) : error;
      }
    });
  useEffect(make, []);
  const link = made && Date.parse(made.expires) > now ? transferLinkOf(origin, made.transfer) : "";
  return (
    <Dialog title={text.devices.add} close={close}>
      <div class="transfer-code">
        <p>{text.devices.addLead}</p>
        {link && <QR url={link} />}
        {made && <p class="transfer-warning">{link ? text.devices.secret : text.devices.invalid}</p>}
        <div class="actions centred">
          {link && (
            <button type="button" class="primary" onClick={() => void copy(link)}>
              <Copy />
              {text.share.copy}
            </button>
          )}
          <button type="button" class="plain" disabled={busy} onClick={make}>
            {text.devices.again}
          </button>
        </div>
      </div>
    </Dialog>
  );
}

/** SignOutSheet signs the guest out of this device or of all devices. */
export function SignOutSheet({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const leave = (everywhere: boolean) =>
    void run(async () => {
      await signOut(everywhere ? await validToken(app) : undefined);
      app.background.stop();
      app.forget();
      discardDrafts();
      await notificationsOf(app).forget();
      close();
      app.note(text.devices.signedOut);
    });
  return (
    <Dialog title={text.devices.signOut} close={close}>
      <p>{text.devices.signOutLead}</p>
      <div class="stack">
        <button type="button" class="plain" disabled={busy} onClick={() => leave(false)}>
          {text.devices.signOutHere}
        </button>
        <button type="button" class="plain danger-words" disabled={busy} onClick={() => leave(true)}>
          {text.devices.signOutAll}
        </button>
      </div>
    </Dialog>
  );
}
