import type { JSX } from "preact";
import type { LinkKind, View } from "../../client/core/view.ts";
import { tell } from "../../text/tell.ts";

/** RevokedNote explains that a link ended with its creator's role. It renders nothing once the link has been replaced. */
export function RevokedNote({ view, link }: { view: View; link: LinkKind }): JSX.Element | null {
  const revoked = view.revoked?.[link];
  return revoked ? <p class="fine">{tell({ is: "link-revoked", link, name: revoked.name ?? "" })}</p> : null;
}
