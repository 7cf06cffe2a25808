import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { App } from "../../app.ts";
import { canFollow, declineSeconds } from "../../client/core/handoff.ts";
import { Problem } from "../../client/core/problem.ts";
import type { View } from "../../client/core/view.ts";
import type { OpenRoom } from "../../client/room/open-room.ts";
import "../../style/handoff.css";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { ConfirmFooter } from "../shared/footers.tsx";
import { agreedTo } from "./dock.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";

/** If the countdown ends this late, the device was asleep, and the user no longer expects audio. */
const staleMs = 30_000;

/**
 * An audience connects to the next room during the countdown, spread over perListenerMs for each listener and at most spreadMaxMs.
 * One core then keeps up with the joins while it sends audio.
 * A countdown ends no sooner than connectMs after its connection has begun.
 */
const perListenerMs = 4;
const spreadMaxMs = 40_000;
const connectMs = 2_000;

/**
 * HandoffOffer gives a listener of the ended room `from` at least ten seconds to decline the room `to`, and then joins it. If
 * that room has rules, it waits until the listener agrees to them. If the listener cannot enter it, it shows nothing.
 */
export function HandoffOffer({ from, to, listeners }: { from: string; to: string; listeners: number }): JSX.Element | null {
  const app = useApp();
  const [target, setTarget] = useState<View | null>(null);
  const [delayMs] = useState(() => Math.random() * Math.min(spreadMaxMs, listeners * perListenerMs));
  const seconds = Math.max(declineSeconds, (delayMs + connectMs) / 1000);
  const prepared = useRef<OpenRoom | undefined>(undefined);
  const [left, setLeft] = useState(Math.round(seconds));
  const [busy, run] = useBusy();
  const close = () => app.state.set({ handoff: null });
  const rules = target && agreedTo.get(to) !== (target.rulesVersion ?? 1) ? (target.rules ?? "") : "";

  const follow = async () => {
    // A listener at a CDN may have no identity yet. If this fails, the next room asks for a name.
    if (!app.identityIn(from) && !app.identityIn(to)) await app.identify(app.lastName).catch(() => undefined);
    const latest = await loadTarget(app, to);
    if (!app.state.value.handoff) return; // the user declined meanwhile
    if (latest?.rules && latest.rulesVersion !== target?.rulesVersion) return setTarget(latest);
    if (!latest) app.note(text.handoff.unavailable);
    else if (enter(app, from, latest, prepared.current)) prepared.current = undefined;
    close();
  };
  useEffect(() => void loadTarget(app, to).then((view) => (view ? setTarget(view) : close())), []);
  useEffect(() => {
    if (!target || rules !== "") return;
    if (app.identityIn(to)) (prepared.current = app.enter(to)).prepare(delayMs);
    const due = Date.now() + seconds * 1000;
    const timer = setInterval(() => {
      const ms = due - Date.now();
      setLeft(Math.max(0, Math.ceil(ms / 1000)));
      if (ms > 0) return;
      clearInterval(timer);
      if (ms < -staleMs) close();
      else void run(follow);
    }, 200);
    return () => {
      clearInterval(timer);
      prepared.current?.close();
      prepared.current = undefined;
    };
  }, [target]);

  if (!target) return null;
  return (
    <Dialog title={text.handoff.next} close={close}>
      <div class="handoff">
        <p class="soft">{text.handoff.offered}</p>
        <div>
          <p class="handoff-title">
            <bdi>{target.title}</bdi>
          </p>
          <bdi class="soft">{text.room.hostedBy({ host: target.participants[target.host]?.name ?? "" })}</bdi>
        </div>
        {rules === "" ? (
          <>
            <p role="timer">{text.handoff.joining({ n: left })}</p>
            <progress aria-hidden="true" max={Math.round(seconds)} value={left} />
          </>
        ) : (
          <>
            <h3>{text.room.rules}</h3>
            <p class="about" dir="auto" tabIndex={0}>
              {rules}
            </p>
          </>
        )}
        <ConfirmFooter
          busy={busy}
          label={rules === "" ? text.handoff.join : text.room.rulesAgree}
          confirm={() => void run(follow)}
          cancelLabel={text.handoff.stay}
          cancel={close}
        />
      </div>
    </Dialog>
  );
}

/** loadTarget returns the room if the user can follow the handoff to it, and otherwise null. */
async function loadTarget(app: App, room: string): Promise<View | null> {
  const load = () => app.apiIn(room).room(room);
  try {
    const view = await load().catch((error: unknown) => {
      // A node outside the room's regions, or a full one, names other nodes.
      if (error instanceof Problem && error.bases.length > 0 && app.route.move(error.bases)) return load();
      throw error;
    });
    return canFollow(view, app.identityIn(room)?.user) ? view : null;
  } catch {
    return null;
  }
}

/**
 * enter joins the target as a listener, and reports whether it has taken over the prepared session. A user who is not on the
 * ended room's page stays there, with the mini player.
 */
function enter(app: App, from: string, target: View, prepared: OpenRoom | undefined): boolean {
  const { room: shown } = app.state.value.place;
  if (shown !== null && shown !== from) return false; // the user has opened another room
  agreedTo.set(target.id, target.rulesVersion ?? 1);
  if (!app.identityIn(target.id)) {
    app.go(`/r/${target.id}`); // a personal link is valid only in its own room
    return false;
  }
  app.background.stop();
  const session = prepared ?? app.enter(target.id);
  session.open();
  session.unlock();
  session.join();
  app.background.state.set({ room: target.id, session });
  if (shown === from) app.go(`/r/${target.id}`);
  return true;
}
