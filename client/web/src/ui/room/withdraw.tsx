import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Api } from "../../client/core/api.ts";
import { isPrivate, linkOf } from "../../client/core/place.ts";
import { Problem } from "../../client/core/problem.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { Farewell } from "../shared/farewell.tsx";
import { ConfirmFooter } from "../shared/footers.tsx";
import { useApp, useBusy, useCopy, useTitle } from "../shared/hooks.ts";
import { useRoomLink } from "../shared/links.ts";

/** Withdrawal tokens by user and room. A room keeps only a few for each user, so copying the link again reuses the token. */
const tokens = new Map<string, string>();

/** useCopyWithdrawal returns a function that copies the link with which the user can remove their voice later. */
export function useCopyWithdrawal(session: Session, room: string): () => Promise<void> {
  const linkTo = useRoomLink(session.shown.value.view ?? { id: room });
  const copy = useCopy();
  return async () => {
    const key = `${session.me} ${room}`;
    const token = tokens.get(key) ?? (await session.api.keyToAgreement());
    tokens.set(key, token);
    await copy(linkTo({ token }));
  };
}

/** Withdraw has the buttons that remove the user's voice from a recording: now, after one confirmation, or later through a link. */
export function Withdraw({ session, room, removed }: { session: Session; room: string; removed: () => void }): JSX.Element {
  const [busy, run] = useBusy();
  const [asking, setAsking] = useState(false);
  const copyLink = useCopyWithdrawal(session, room);
  const says = text.recording;
  const { gone, meshBan } = session.shown.value;
  const linkable = gone !== "banned" || (!meshBan && !isPrivate(room)); // the withdrawal itself is the only request that these bans allow
  const remove = async () => {
    if (!(await run(() => session.api.agree(false)))) return;
    setAsking(false);
    removed();
  };
  return (
    <>
      <button type="button" class="plain" disabled={busy} onClick={() => setAsking(true)}>
        {says.takeOut}
      </button>
      {linkable && (
        <button type="button" class="plain" disabled={busy} onClick={() => void run(copyLink)}>
          {says.later}
        </button>
      )}
      {asking && (
        <Dialog title={says.removeTitle} close={() => setAsking(false)}>
          <p>{says.removeLead}</p>
          <p class="soft">{text.report.remains}</p>
          <ConfirmFooter danger busy={busy} label={text.gone.eraseConfirm} confirm={() => void remove()} cancel={() => setAsking(false)} />
        </Dialog>
      )}
    </>
  );
}

/**
 * WithdrawAfter is Withdraw for a room whose events are no longer followed, so it reports the result itself. A banned user may be unable
 * to read the room, so it asks whether they have consented. If the node cannot say, the withdrawal is offered.
 */
export function WithdrawAfter({ session, room }: { session: Session; room: string }): JSX.Element | null {
  const [done, setDone] = useState(false);
  const [offered, setOffered] = useState(session.shown.value.view !== null);
  useEffect(() => {
    if (offered) return;
    session.api.send<{ agreed: boolean }>("GET", "/recording/agreement").then(
      ({ agreed }) => setOffered(agreed),
      (error: unknown) => setOffered(!(error instanceof Problem && ["unknown-room", "banned"].includes(error.slug))),
    );
  }, [session]);
  if (!offered) return null;
  return (
    <div class="actions centred">
      {!done && <Withdraw session={session} room={room} removed={() => setDone(true)} />}
      <p class={done ? "soft" : "hidden"} role="status">
        {done && text.recording.out}
      </p>
    </div>
  );
}

/** WithdrawalPage is what a withdrawal link opens. Its token cannot read the room, and is never stored as an identity. */
export function WithdrawalPage({ room, token }: { room: string; token: string }): JSX.Element {
  const app = useApp();
  const [busy, run] = useBusy();
  const [result, setResult] = useState<"out" | "invalidLink" | null>(null);
  const says = text.recording;
  useTitle(`${says.takeOut} · ${text.product}`);
  const remove = async () => {
    try {
      await new Api({ base: () => app.route.own, token: () => token }).of(room).agree(false);
      setResult("out");
    } catch (error) {
      if (error instanceof Problem && error.bases[0]) return location.assign(linkOf(error.bases[0], room) + location.hash); // the room is in another region
      if (!(error instanceof Problem) || ![401, 403, 404].includes(error.status)) throw error;
      setResult("invalidLink");
    }
  };
  if (result) return <Farewell title={says.takeOut} lead={says[result]} />;
  return (
    <Farewell title={says.removeTitle} lead={`${says.removeLead} ${text.report.remains}`}>
      <button type="button" class="danger" disabled={busy} onClick={() => void run(remove)}>
        {says.takeOut}
      </button>
    </Farewell>
  );
}
