import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

function explainMediaError(error: MediaError | null): string {
  if (error?.code === MediaError.MEDIA_ERR_DECODE) return "The browser could not play the audio. Check your audio output.";
  if (error?.code === MediaError.MEDIA_ERR_SRC_NOT_SUPPORTED) return "The stream could not be opened, or this browser does not support Ogg Opus.";
  return "The stream was interrupted. Stop listening and start again.";
}

/** Player plays a room's audio stream until it is removed. Its controls let the operator start it if the browser blocks autoplay. */
export function Player({ url }: { url: string }): JSX.Element {
  const element = useRef<HTMLAudioElement>(null);
  const [status, setStatus] = useState("Connecting…");
  useLayoutEffect(() => {
    const audio = element.current;
    return () => {
      audio?.removeAttribute("src");
      audio?.load(); // closes the connection, which a detached element would keep open
    };
  }, []);
  return (
    <div class="panel player">
      <p role="status">{status}</p>
      <audio
        ref={element}
        src={url}
        controls
        autoplay
        aria-label="The room's audio"
        onPlaying={() => setStatus("You are listening, a few seconds behind the room.")}
        onPause={() => setStatus("Paused.")}
        onEnded={() => setStatus("The stream has ended.")}
        onError={({ currentTarget }) => setStatus(explainMediaError(currentTarget.error))}
      />
    </div>
  );
}
