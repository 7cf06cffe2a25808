import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { MeshNode } from "../client/core/operator.ts";
import { Problem } from "../client/core/problem.ts";
import { canPlay } from "../client/media/platform.ts";
import { useSession } from "./hooks.ts";
import { explain } from "./session.ts";

/** A stream has failed if its position does not advance for this long. A new one gets longer, because the browser buffers first. */
const stallMs = 4_000;
const startMs = 20_000;

const statuses = {
  connecting: "Connecting…",
  playing: "You are listening, a few seconds behind the room.",
  paused: "Paused.",
  moving: "The audio was interrupted. Reconnecting…",
  lost: "The audio was interrupted, and no node could continue it. Stop listening and start again.",
  unplayable: "The browser could not play the audio. It must support Ogg Opus and have an audio output.",
};

/**
 * Player plays a room's audio stream until it is removed. If the stream fails, it tries each of the other nodes and the console's own
 * once. Its controls let the operator start it if the browser blocks autoplay. After a pause it opens a new stream, so that it is live again.
 */
export function Player({ room, url: first, others }: { room: string; url: string; others: MeshNode[] }): JSX.Element {
  const { api } = useSession();
  const element = useRef<HTMLAudioElement>(null);
  const tried = useRef(new Set<string>()); // the nodes that were asked since the audio last played
  const [url, setUrl] = useState(first); // "" while there is no stream
  const [status, setStatus] = useState(statuses.connecting);
  const [position, setPosition] = useState(0);
  const fail = (text: string) => {
    setUrl("");
    setStatus(text);
  };
  const move = async (resumes = false) => {
    fail(resumes ? statuses.connecting : statuses.moving);
    if (resumes) tried.current.clear();
    const rank = (base: string) => Number((new URL(base).origin === new URL(url).origin) !== resumes); // a node that has failed comes last
    for (const base of [location.origin, ...others.map((node) => node.url)].sort((a, b) => rank(a) - rank(b))) {
      if (tried.current.has(base) || !element.current) continue;
      tried.current.add(base);
      try {
        setUrl(await api.listen(room, base));
        return setPosition(0);
      } catch (error) {
        if (error instanceof Problem && error.final) return fail(explain(error));
      }
    }
    fail(statuses.lost);
  };
  const interrupted = ({ error }: HTMLAudioElement) => {
    if (error?.code === MediaError.MEDIA_ERR_DECODE || !canPlay("audio/ogg; codecs=opus")) fail(statuses.unplayable);
    else if (url) void move();
  };
  useEffect(() => {
    const audio = element.current;
    if (!url || !audio || status === statuses.paused) return undefined;
    // A paused element that has data is waiting for the operator, because the browser blocks autoplay.
    const check = () => (audio.paused && audio.readyState >= HTMLMediaElement.HAVE_FUTURE_DATA ? setStatus(statuses.paused) : void move());
    const timer = setTimeout(check, position > 0 ? stallMs : startMs);
    return () => clearTimeout(timer);
  }, [url, position, status]);
  useLayoutEffect(() => {
    const audio = element.current;
    if (!url || !audio) return undefined;
    audio.src = url;
    return () => {
      audio.removeAttribute("src");
      audio.load(); // closes the connection, which a detached element would keep open
    };
  }, [url]);
  return (
    <div class="panel player">
      <p role="status">{status}</p>
      <audio
        ref={element}
        controls
        autoplay
        aria-label="The room's audio"
        onPlay={() => url && status === statuses.paused && void move(true)}
        onPlaying={() => url && setStatus(statuses.playing)}
        onTimeUpdate={({ currentTarget: { currentTime } }) => {
          if (currentTime * 1000 > startMs) tried.current.clear(); // not sooner, so that a stream that keeps failing is given up
          setPosition(Math.ceil(currentTime));
        }}
        onPause={({ currentTarget }) => url && !currentTarget.ended && setStatus(statuses.paused)}
        onEnded={({ currentTarget }) => interrupted(currentTarget)}
        onError={({ currentTarget }) => interrupted(currentTarget)}
      />
    </div>
  );
}
