import type { JSX } from "preact";
import "../../style/bio.css";
import { linkify } from "../../text/linkify.ts";

/** Bio shows a user's bio. Its links open in a new tab, so that a room keeps playing. */
export function Bio({ bio }: { bio: string }): JSX.Element {
  return (
    <>
      {linkify(bio).map((part, i) =>
        part.href ? (
          <a key={i} class="bio-link" dir="ltr" translate={false} href={part.href} target="_blank" rel="noopener noreferrer nofollow ugc">
            {part.text}
          </a>
        ) : (
          part.text
        ),
      )}
    </>
  );
}
