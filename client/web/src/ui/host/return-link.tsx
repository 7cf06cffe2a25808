import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { isGuest } from "../../client/core/api.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { hasStorage } from "../../client/room/storage.ts";
import "../../style/share.css";
import { text } from "../../text/text.ts";
import { useApp, useCopy } from "../shared/hooks.ts";
import { Copy } from "../shared/icons.tsx";
import { useRoomLink } from "../shared/links.ts";

/** ReturnLink gives a guest whose browser stores nothing a link that makes them the host of their scheduled room again. */
export function ReturnLink({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const app = useApp();
  const linkTo = useRoomLink(view);
  const copy = useCopy();
  const [token, setToken] = useState("");
  const needed = !hasStorage() && isGuest(session.me ?? "");
  useEffect(() => {
    if (needed) void app.attempt(async () => setToken((await session.api.send<{ token: string }>("POST", "/host-token")).token));
  }, [needed, view.startsAt]);
  if (token === "") return null;
  const link = linkTo({ token });
  return (
    <div class="share-link return-link">
      <h2>{text.schedule.returnTitle}</h2>
      <p>{text.schedule.returnLead}</p>
      <label class="field">
        <span class="hidden">{text.schedule.returnTitle}</span>
        <input readOnly dir="ltr" value={link} onFocus={(event) => event.currentTarget.select()} />
      </label>
      <div class="actions start">
        <button type="button" class="primary" onClick={() => void copy(link)}>
          <Copy />
          {text.share.copy}
        </button>
      </div>
    </div>
  );
}
