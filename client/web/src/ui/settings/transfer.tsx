import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { destinationOf, isRecoveryKey, redeemTransfer, transferOf } from "../../client/core/account.ts";
import { claimsOf } from "../../client/core/api.ts";
import { Problem } from "../../client/core/problem.ts";
import { lobbyOf } from "../../client/room/lobby.ts";
import "../../style/devices.css";
import { text } from "../../text/text.ts";
import { Avatar } from "../shared/avatar.tsx";
import { Farewell } from "../shared/farewell.tsx";
import { useApp, useBusy, useNow, useStore, useTitle } from "../shared/hooks.ts";

/** TransferPage asks for confirmation before it signs this device in with the transfer token or recovery key in the link. */
export function TransferPage(): JSX.Element {
  const app = useApp();
  const { identity, place, door } = useStore(app.state);
  const [transfer, setTransfer] = useState(transferOf(location.hash));
  const [destination, setDestination] = useState(destinationOf(location.hash));
  const [refused, setRefused] = useState("");
  const [busy, run] = useBusy();
  const now = useNow(5_000);
  useTitle(`${text.devices.signIn} · ${text.product}`);
  useEffect(() => {
    if (location.hash === "") return;
    setTransfer(transferOf(location.hash));
    setDestination(destinationOf(location.hash));
    history.replaceState(null, "", location.pathname); // keep the token out of the history
  }, [place]);

  const { user, name: linkName, expires } = claimsOf(transfer);
  const name = useStore(app.profiles.store).known.get(user)?.name || linkName; // a recovery link may be older than the name
  useEffect(() => app.profiles.want(user ? [user] : []), [user]);
  const recovers = isRecoveryKey(transfer);
  const invalid = user === "" || refused === transfer;
  if (invalid && recovers) return <Farewell title={text.devices.invalid} lead={text.recovery.invalidLead} />;
  if (invalid || (!recovers && door && expires * 1000 < now)) return <Farewell title={text.devices.invalid} lead={text.devices.invalidLead} />; // the clock is right once a node has responded
  const confirm = async () => {
    try {
      const guest = await redeemTransfer(transfer);
      app.background.stop(); // it may be playing without an identity
      app.become(guest);
      history.replaceState(null, "", "/");
      if (recovers) lobbyOf(app).wanted.set({ tab: "mine" });
      app.go(destination);
      app.note(text.name.signedIn({ name: guest.name }));
    } catch (error) {
      if (!(error instanceof Problem && error.slug === "forbidden")) throw error;
      setRefused(transfer);
    }
  };
  return (
    <main class="transfer">
      <Avatar user={user} name={name} size="large" />
      <h1>{text.devices.confirm({ name })}</h1>
      <p class="transfer-warning">{identity && identity.user !== user ? text.devices.replaces({ name: identity.name }) : text.devices.replacesAny}</p>
      <p class="soft">{text.devices.onlyYours}</p>
      <div class="actions centred">
        <button type="button" class="plain" onClick={() => app.go("/")}>
          {text.devices.cancel}
        </button>
        <button type="button" class="primary" disabled={busy} onClick={() => void run(confirm)}>
          {text.devices.signIn}
        </button>
      </div>
    </main>
  );
}
