import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Transfer } from "../../client/core/account.ts";
import { createTransfer, recoveryCreated, signOut, transferLinkOf } from "../../client/core/account.ts";
import { notificationsOf } from "../../notifications.ts";
import "../../style/devices.css";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { discardDrafts } from "../shared/draft.ts";
import { useApp, useBusy, useCopy, useNow } from "../shared/hooks.ts";
import { Copy } from "../shared/icons.tsx";
import { useShareOrigin } from "../shared/share-origin.ts";
import { QR } from "../room/share.tsx";
import { validToken, withCookies } from "./guest.ts";
import { newRecoveryKey, RecoveryLink } from "./recovery.tsx";

/** TransferSheet shows the link and QR code that sign the guest in on another device. */
export function TransferSheet({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const origin = useShareOrigin();
  const copy = useCopy();
  const now = useNow(5_000);
  const [made, setMade] = useState<Transfer | null>(null);
  const [busy, run] = useBusy();
  const make = () => void run(async () => setMade(await withCookies(app, createTransfer)));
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

/**
 * SignOutSheet signs the guest out of this device or of all devices. A recovery link survives a sign-out, and any of those devices may
 * have created it. The sheet therefore replaces the link first, and waits until the guest has saved the new one.
 */
export function SignOutSheet({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const [step, setStep] = useState<"choose" | "unsaved" | "saved" | "failed">("choose");
  const [key, setKey] = useState("");
  const leave = async (everywhere: boolean) => {
    await signOut(everywhere ? await validToken(app) : undefined);
    app.background.stop();
    app.forget();
    discardDrafts();
    await notificationsOf(app).forget();
    close();
    app.note(text.devices.signedOut);
  };
  const leaveAll = async () => {
    try {
      if (step === "choose" && (await recoveryCreated(app.api))) {
        setKey(await newRecoveryKey(app));
        return setStep("unsaved");
      }
    } catch {
      return setStep("failed"); // signing out must remain possible during an outage
    }
    await leave(true);
  };
  return (
    <Dialog title={text.devices.signOut} close={close}>
      <p aria-live="polite">{key ? text.recovery.replaced : step === "failed" ? text.recovery.notReplaced : text.devices.signOutLead}</p>
      {key && <RecoveryLink secret={key} onSaved={() => setStep("saved")} />}
      <div class="stack">
        {step === "choose" && (
          <button type="button" class="plain" disabled={busy} onClick={() => void run(() => leave(false))}>
            {text.devices.signOutHere}
          </button>
        )}
        <button type="button" class="plain danger-words" disabled={busy || step === "unsaved"} onClick={() => void run(leaveAll)}>
          {text.devices.signOutAll}
        </button>
      </div>
    </Dialog>
  );
}
