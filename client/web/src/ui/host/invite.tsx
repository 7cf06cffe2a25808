import type { JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import { asking } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useSend } from "../room/share.tsx";
import { useCopy, useStore } from "../shared/hooks.ts";
import { Copy, Share } from "../shared/icons.tsx";
import { useRoomLink } from "../shared/links.ts";
import { useInvitation } from "./admission.tsx";

/** Invite shows the room's link to a host who is alone in a live room. Pressing the link sends it, or copies it if the browser cannot share. */
export function Invite({ session, view }: { session: Session; view: View }): JSX.Element | null {
  const linkTo = useRoomLink(view);
  const invitation = useInvitation(view);
  const audience = useStore(session.presence, (presence) => presence.listeners + presence.inLine);
  const copy = useCopy();
  const send = useSend();
  const url = view.visibility === "private" && invitation === "" ? "" : linkTo({ key: invitation });
  const alone = audience === 0 && Object.keys(view.participants).length <= 1 && asking(view) === 0;
  if (view.state !== "live" || view.locked || !alone || url === "") return null;
  const sends = "share" in navigator;
  return (
    <div class="invite">
      <p>
        <strong>{text.share.alone}</strong>
        <span class="soft">{text.share.aloneLead}</span>
      </p>
      <button type="button" class="plain" title={sends ? text.share.send : text.share.copy} onClick={() => void (sends ? send(view.title, url) : copy(url))}>
        <span dir="ltr">{url.replace(/^https?:\/\//, "")}</span>
        {sends ? <Share /> : <Copy />}
      </button>
    </div>
  );
}
