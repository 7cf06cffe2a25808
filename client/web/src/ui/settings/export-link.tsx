import type { JSX } from "preact";
import { text } from "../../text/text.ts";
import { useApp, useCopy, useStore } from "../shared/hooks.ts";

/** ExportLink offers the link with which `rotunda export` downloads the rooms of the user, or of one of their shows. */
export function ExportLink({ owner }: { owner: string }): JSX.Element | null {
  const { identity } = useStore(useApp().state);
  const copy = useCopy(text.exporting.warning);
  if (!identity) return null;
  return (
    <details class="fold export-link">
      <summary>{text.exporting.title}</summary>
      <div class="form">
        <p class="soft fine">{text.exporting.lead}</p>
        <code dir="ltr" translate={false}>
          rotunda export 'LINK'
        </code>
        <button type="button" class="plain" onClick={() => void copy(`${location.origin}/u/${encodeURIComponent(owner)}#token=${identity.token}`)}>
          {text.exporting.copy}
        </button>
      </div>
    </details>
  );
}
