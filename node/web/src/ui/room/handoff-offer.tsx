import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { App } from "../../app.ts";
import { canFollow, declineSeconds } from "../../client/core/handoff.ts";
import { Problem } from "../../client/core/problem.ts";
import type { View } from "../../client/core/view.ts";
import "../../style/handoff.css";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { agreedTo } from "./dock.tsx";
import { useApp, useBusy } from "../shared/hooks.ts";

/** If the countdown ends this late, the device was asleep, and the user no longer expects audio. */
const staleMs = 30_000;

/** The countdowns of an audience end over this time for each listener, up to spreadMaxMs, so that they do not all join at once. */
const perListenerMs = 2;
const spreadMaxMs = 20_000;

/**
 * HandoffOffer gives a listener of the ended room `from` at least ten seconds to decline the room `to`, and then joins it. If
 * that room has rules, it waits until the listener agrees to them. If the listener cannot enter it, it shows nothing.
 */
export function HandoffOffer({ from, to, listeners }: { from: string; to: string; listeners: number }): JSX.Element | null {
  const app = useApp();
  const [target, setTarget] = useState<View | null>(null);
  const [seconds] = useState(() => declineSeconds + (Math.random() * Math.min(spreadMaxMs, listeners * perListenerMs)) / 1000);
  const [left, setLeft] = useState(Math.round(seconds));
  const [busy, run] = useBusy();
  const close = () => app.state.set({ handoff: null });
  const rules = target && agreedTo.get(to) !== (target.rulesVersion ?? 1) ? (target.rules ?? "") : "";

  const follow = async () => {
    const latest = await loadTarget(app, to);
    if (!app.state.value.handoff) return; // the user declined meanwhile
    if (latest?.rules && latest.rulesVersion !== target?.rulesVersion) return setTarget(latest);
    close();
    if (latest) enter(app, from, latest);
    else app.note(text.handoff.unavailable);
  };
  useEffect(() => void loadTarget(app, to).then((view) => (view ? setTarget(view) : close())), []);
  useEffect(() => {
    if (!target || rules !== "") return;
    const due = Date.now() + seconds * 1000;
    const timer = setInterval(() => {
      const ms = due - Date.now();
      setLeft(Math.max(0, Math.ceil(ms / 1000)));
      if (ms > 0) return;
      clearInterval(timer);
      if (ms < -staleMs) close();
      else void run(follow);
    }, 200);
    return () => clearInterval(timer);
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
        <div class="actions">
          <button type="button" class="plain" onClick={close}>
            {text.handoff.stay}
          </button>
          <button type="button" class="primary" disabled={busy} onClick={() => void run(follow)}>
            {rules === "" ? text.handoff.join : text.room.rulesAgree}
          </button>
        </div>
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

/** enter joins the target as a listener. A user who is not on the ended room's page stays there, with the mini player. */
function enter(app: App, from: string, target: View): void {
  const { room: shown } = app.state.value.place;
  if (shown !== null && shown !== from) return; // the user has opened another room
  agreedTo.set(target.id, target.rulesVersion ?? 1);
  if (!app.identityIn(target.id)) return app.go(`/r/${target.id}`); // a personal link is valid only in its own room
  app.background.stop();
  const session = app.enter(target.id);
  session.open();
  session.unlock();
  session.join();
  app.background.state.set({ room: target.id, session });
  if (shown === from) app.go(`/r/${target.id}`);
}
