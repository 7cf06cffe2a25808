import type { JSX } from "preact";
import { render } from "preact";
import { useEffect, useErrorBoundary } from "preact/hooks";
import { App } from "./app.ts";
import { ownAudioSession } from "./client/media/call-mode.ts";
import "./import-part.ts";
import { loadAllText, markNames, speak, text, wanted } from "./text/text.ts";
import { AppContext, prefetching, useApp, useLater, useStore } from "./ui/shared/hooks.ts";
import { guardComposition } from "./ui/shared/composition.ts";
import { keepFocus } from "./ui/shared/focus.ts";
import { FloatingNotes } from "./ui/shared/notes.tsx";
import { guardTaps } from "./ui/shared/taps.ts";
import { Room } from "./ui/room/room.tsx";
import { surviveTranslation } from "./ui/shared/translation.ts";

const loadLobby = () => import("./ui/lobby/lobby.tsx");

/** Page chooses the screen, and owns the one live region that every screen shares. */
function Page(): JSX.Element {
  const app = useApp();
  const { place, announcement, visit, handoff, recoveryKey, askName } = useStore(app.state);
  const lobby = useLater(place.room === null, loadLobby);
  // The lobby shows what the user follows, and any visit repairs a push subscription. A failure is retried on the next visit.
  useEffect(() => {
    if (place.room === null) prefetching.set({ on: true });
    if (place.room === null || globalThis.Notification?.permission === "granted") import("./notifications.ts").then((part) => part.notificationsOf(app), () => undefined);
  }, [place.room]);
  return (
    <>
      {place.room === null ? (/^\/(u\/|transfer)/.test(location.pathname) ? <OtherPage /> : lobby && <lobby.Lobby />) : place.withdrawal ? <Withdrawal room={place.room} token={place.withdrawal} /> : <Room key={`${place.room} ${visit}`} room={place.room} />}
      {handoff && <Handoff key={handoff.from} {...handoff} />}
      {recoveryKey !== "" && <NewRecoveryLink secret={recoveryKey} />}
      {askName && <AccountName />}
      <FloatingNotes />
      <p class="hidden" role="status" aria-live="polite">
        {announcement}
      </p>
    </>
  );
}

/** Guarded replaces a page that fails to render with a message. */
function Guarded(): JSX.Element {
  const [failed] = useErrorBoundary((error: unknown) => reportError(error));
  if (!failed) return <Page />;
  return (
    <main class="farewell">
      <div class="farewell-words" role="alert">
        <h1>{text.gone.broken}</h1>
        <p class="soft">{text.gone.brokenLead}</p>
        <button type="button" class="primary" onClick={() => location.reload()}>
          {text.gone.reload}
        </button>
      </div>
    </main>
  );
}

/** Handoff loads the offer to continue in another room. */
function Handoff(props: { from: string; to: string; listeners: number }): JSX.Element | null {
  const part = useLater(true, () => import("./ui/room/handoff-offer.tsx"));
  return part && <part.HandoffOffer {...props} />;
}

/** NewRecoveryLink loads the sheet that shows a guest's new recovery link after a sign-out. */
function NewRecoveryLink({ secret }: { secret: string }): JSX.Element | null {
  const part = useLater(true, () => import("./ui/settings/recovery.tsx"));
  return part && <part.ReplacedLink secret={secret} />;
}

/** AccountName loads the sheet that asks for the name of an account. */
function AccountName(): JSX.Element | null {
  const part = useLater(true, () => import("./ui/settings/account-name.tsx"));
  return part && <part.AccountNameSheet />;
}

/** OtherPage loads a host's page, or the page of a link that signs this device in. */
function OtherPage(): JSX.Element | null {
  const part = useLater(true, () => import("./ui/lobby/pages.tsx"));
  return part && <part.OtherPage />;
}

/** Withdrawal loads the page of a withdrawal link. */
function Withdrawal(props: { room: string; token: string }): JSX.Element | null {
  const part = useLater(true, () => import("./ui/room/withdraw.tsx"));
  return part && <part.WithdrawalPage key={props.token} {...props} />;
}

/** Begins in the person's language, or in English where its messages do not come: a page with the wrong words is better than none. */
async function begin(root: HTMLElement): Promise<void> {
  surviveTranslation();
  ownAudioSession();
  keepFocus();
  guardTaps();
  guardComposition();
  markNames();
  await speak(wanted()).catch(() => speak("en"));
  if (location.pathname === "/") await Promise.all([loadLobby(), loadAllText()]); // a failure reloads the page, as for the main script
  render(
    <AppContext.Provider value={new App()}>
      <Guarded />
    </AppContext.Provider>,
    root,
  );
}

const root = document.getElementById("app");
if (root) begin(root).catch(() => window.dispatchEvent(new Event("unspoken"))); // start.ts loads the page again
