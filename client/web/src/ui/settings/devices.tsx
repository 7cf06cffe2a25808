import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Transfer } from "../../client/core/account.ts";
import { createTransfer, signOut, signOutEverywhere, transferLinkOf } from "../../client/core/account.ts";
import { claimsOf } from "../../client/core/api.ts";
import { accountPrefix } from "../../client/room/identity.ts";
import "../../style/devices.css";
import { hostLinkPrefix } from "../../text/link-expiry.ts";
import { text } from "../../text/text.ts";
import { Dialog, Footer, GoBack } from "../shared/dialog.tsx";
import { ConfirmFooter } from "../shared/footers.tsx";
import { useApp, useBusy, useCopy, useNow } from "../shared/hooks.ts";
import { Copy } from "../shared/icons.tsx";
import { useShareOrigin } from "../shared/links.ts";
import { QR } from "../room/share.tsx";
import { useOwnShows } from "../shared/own-shows.ts";
import { isOwnGuest, validToken, withCookies } from "./guest.ts";
import { hasSavedLink, markUnsaved, RecoverySheet } from "./recovery.tsx";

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
        {made && <p class="transfer-warning">{link ? text.devices.secret : text.devices.invalid}</p>}
        {link && <QR url={link} />}
        <p>{text.devices.addLead}</p>
        <Footer>
          {link && (
            <button type="button" class="primary" onClick={() => void copy(link)}>
              <Copy />
              {text.share.copy}
            </button>
          )}
          <button type="button" class="plain" disabled={busy} onClick={make}>
            {text.devices.again}
          </button>
        </Footer>
      </div>
    </Dialog>
  );
}

/** SignOutSheet signs the user out of this device or of all devices. */
export function SignOutSheet({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const [guest] = useState(isOwnGuest(app.state.value.identity)); // the sheet stays the same while the identity is removed
  return guest ? <GuestSignOut close={close} /> : <TokenSignOut close={close} />;
}

/** TokenSignOut signs out an account, or a user who came with a token in a link. A token for one room cannot sign out other devices. */
function TokenSignOut({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const [{ user = "", token = "" } = {}] = useState(app.state.value.identity);
  const provider = user.startsWith(accountPrefix) ? app.state.value.door?.signOutUrl : undefined;
  const leave = async (everywhere: boolean) => {
    if (provider) window.open(provider, "_blank", "noopener"); // it needs the tap, and the provider's page has no link back
    if (everywhere) await app.api.request("POST", "/v1/profile/sign-out");
    await signOut().catch(() => undefined); // an earlier guest's cookie would sign the next user in as that guest
    app.signOut();
    close();
    app.note(text.devices.signedOut);
  };
  const accountLead = provider ? text.devices.providerLead : text.devices.accountLead;
  const lead = user.startsWith(accountPrefix) ? accountLead : user.startsWith(hostLinkPrefix) ? text.devices.hostLinkLead : text.devices.linkLead;
  return (
    <Dialog title={text.devices.signOut} close={close}>
      <p>{lead}</p>
      <Footer>
        <button type="button" class="plain" disabled={busy} onClick={() => void run(() => leave(false))}>
          {text.devices.signOutHere}
        </button>
        {claimsOf(token).room === "" && (
          <button type="button" class="plain danger-words" disabled={busy} onClick={() => void run(() => leave(true))}>
            {text.devices.signOutAll}
          </button>
        )}
      </Footer>
    </Dialog>
  );
}

/**
 * GuestSignOut offers a recovery link, and signs the guest out of this device or of all devices. Any of those devices may know the
 * recovery link, so the latter also replaces it. The page then shows the new link, because this sheet can close as soon as the token is refused.
 */
function GuestSignOut({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const [failed, setFailed] = useState(false);
  const [saving, setSaving] = useState(false);
  const forget = () => {
    app.signOut();
    close();
    if (!app.state.value.recoveryKey) app.note(text.devices.signedOut); // the dialog with the new link has the same message
  };
  const leave = async (everywhere?: string) => {
    await signOut(everywhere);
    forget();
  };
  const leaveAll = async () => {
    const user = app.state.value.identity?.user ?? "";
    const token = await validToken(app).catch(() => app.state.value.identity?.token ?? "");
    const key = await signOutEverywhere(token).catch(() => undefined);
    if (key === undefined) return failed ? leave(token) : setFailed(true); // signing out must remain possible during an outage
    if (key !== "") {
      markUnsaved(user);
      app.state.set({ recoveryKey: key });
    }
    await signOut().catch(() => undefined); // the cookie's token is already revoked
    forget();
  };
  if (saving)
    return (
      <GoBack.Provider value={() => setSaving(false)}>
        <RecoverySheet close={close} />
      </GoBack.Provider>
    );
  return (
    <Dialog title={text.devices.signOut} close={close}>
      <p aria-live="polite">{failed ? text.recovery.notReplaced : text.devices.signOutLead}</p>
      <Footer>
        {!failed && !hasSavedLink(app.state.value.identity?.user) && (
          <button type="button" class="primary" disabled={busy} onClick={() => setSaving(true)}>
            {text.recovery.get}
          </button>
        )}
        {!failed && (
          <button type="button" class="plain" disabled={busy} onClick={() => void run(() => leave())}>
            {text.devices.signOutHere}
          </button>
        )}
        <button type="button" class="plain danger-words" disabled={busy} onClick={() => void run(leaveAll)}>
          {text.devices.signOutAll}
        </button>
      </Footer>
    </Dialog>
  );
}

/** DeleteProfileSheet says what the deletion of the user removes, and then deletes them. */
export function DeleteProfileSheet({ close }: { close: () => void }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const shows = useOwnShows(true);
  const remove = async () => {
    await app.api.request("DELETE", "/v1/profile");
    await signOut().catch(() => undefined); // the cookie's token is already revoked
    app.signOut();
    close();
    app.go("/");
    app.note(text.profile.deleted);
  };
  return (
    <Dialog title={text.profile.deleteTitle} close={close}>
      <p>{text.profile.deleteLead}</p>
      <p class="soft">{text.profile.deleteStays}</p>
      {shows.length > 0 && <p class="soft">{text.shows.afterDeletion}</p>}
      <ConfirmFooter danger busy={busy} label={text.gone.eraseConfirm} confirm={() => void run(remove)} cancel={close} />
    </Dialog>
  );
}
