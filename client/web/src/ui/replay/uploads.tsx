import type { JSX } from "preact";
import type { Recorded } from "../../client/core/recorded.ts";
import { span, text } from "../../text/text.ts";
import type { Editor } from "./editor.tsx";
import type { Playback } from "./playback.ts";
import { shownName } from "../shared/names.ts";

/** Uploads lists the passages that speakers added after an outage. The owner can play, drop and restore each. */
export function Uploads({ recorded, playback, editor }: { recorded: Recorded; playback: Playback; editor: Editor }): JSX.Element | null {
  if (!recorded.uploads) return null;
  return (
    <section class="replay-panel uploads" aria-labelledby="replay-uploads">
      <h2 id="replay-uploads">{text.replay.uploads}</h2>
      <p class="soft fine">{text.replay.uploadsLead}</p>
      <ol>
        {recorded.uploads.map(({ id, name, from, length, dropped }) => (
          <li key={id}>
            <button type="button" id={`upload-${id}`} class="replay-entry" disabled={dropped} onClick={() => playback.playFrom(from)}>
              <span class="replay-time">{span(from)}</span> <bdi translate={false}>{shownName(name)}</bdi> <span class="soft">({span(Math.ceil(length))})</span>
            </button>
            <button
              type="button"
              class="plain"
              aria-describedby={`upload-${id}`}
              onClick={() => editor.busy || void editor.save(dropped ? { restoreUploads: [id] } : { dropUploads: [id] })}
            >
              {dropped ? text.replay.restoreUpload : text.replay.dropUpload}
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}
