import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { replayFormats } from "../client/media/replay-formats.ts";
import { useSession } from "./hooks.ts";
import { explain } from "./session.ts";

/** Replay plays a room's recording on request, because the node records the access to a private one in the audit log. */
export function Replay({ room }: { room: string }): JSX.Element {
  const { api } = useSession();
  const [url, setUrl] = useState("");
  const [status, setStatus] = useState("If it is private, the audit log records that you played it.");
  const [format, setFormat] = useState(0);
  const formats = replayFormats();
  const play = async (next = 0) => {
    setFormat(next);
    setStatus("Loading…");
    try {
      setUrl(await api.replay(room, formats[next] ?? "opus"));
      setStatus("");
    } catch (error) {
      setStatus(explain(error));
    }
  };
  const fail = () => {
    if (format + 1 < formats.length) return void play(format + 1); // a very long recording has no MP4 file
    setUrl("");
    setStatus("The replay could not be played. It may have no audio, or the node that stores it may be unavailable.");
  };
  return (
    <div class="evidence-row">
      {url ? (
        <>
          <audio src={url} controls autoplay aria-label="The replay" onError={fail} />
          <a class="plain" href={`${url}&download=true`} download target="_blank" rel="noopener">
            Download
          </a>
        </>
      ) : (
        <button type="button" class="plain" onClick={() => void play()}>
          Play the replay
        </button>
      )}
      <span class="soft" role="status">
        {status}
      </span>
    </div>
  );
}
