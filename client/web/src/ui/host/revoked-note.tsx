import type { JSX } from "preact";
import type { LinkKind, View } from "../../client/core/view.ts";
import { tell } from "../../text/tell.ts";
import { text } from "../../text/text.ts";

/** RevokedNote explains that a link ended with its creator's role or by a ban. It renders nothing once the link has been replaced. */
export function RevokedNote({ view, link }: { view: View; link: LinkKind }): JSX.Element | null {
  const revoked = view.revoked?.[link];
  if (revoked?.ban) return view.admission?.retired ? <p class="fine">{text.admission.retired}</p> : null;
  return revoked ? <p class="fine">{tell({ is: "link-revoked", link, name: revoked.name ?? "" })}</p> : null;
}
