import type { JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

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
        onError={() => setStatus("The stream was interrupted, or this browser cannot play Ogg Opus. Stop listening and try again.")}
      />
    </div>
  );
}
