import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Recorded } from "../../client/core/recorded.ts";
import type { Session } from "../../client/room/session.ts";
import { localName } from "../../text/language-name.ts";
import { text } from "../../text/text.ts";
import { useApp } from "../shared/hooks.ts";
import { useDownloadToken } from "./download-token.ts";
import { FileLink } from "./file-link.tsx";

interface Track {
  user: string;
  name?: string;
  language?: string; // of an interpreter
}

/** Tracks offers the owner of a recording one file for each speaker. It asks the node only after the owner has opened it. */
export function Tracks(props: { session: Session; room: string; recorded: Recorded }): JSX.Element {
  const [opened, setOpened] = useState(false);
  return (
    <details class="fold tracks" onToggle={(event) => setOpened(event.currentTarget.open)}>
      <summary>{text.replay.tracks}</summary>
      <p class="soft fine">{text.replay.tracksLead}</p>
      {opened && <TrackList {...props} />}
    </details>
  );
}

function TrackList({ session, room, recorded }: { session: Session; room: string; recorded: Recorded }): JSX.Element {
  const app = useApp();
  const token = useDownloadToken(session, true);
  const [tracks, setTracks] = useState<Track[] | null>();
  useEffect(() => {
    session.api.send<{ tracks: Track[] }>("GET", "/recording/tracks").then(
      (list) => setTracks(list.tracks),
      () => setTracks(null),
    );
  }, [recorded]); // a withdrawal or a trim may remove a track
  if (tracks === null || token === "") return <p role="status">{text.recording.incomplete}</p>;
  if (!tracks || !token) return <p role="status">{text.hostPage.loading}</p>;
  return (
    <ul>
      {tracks.map(({ user, name, language }) => (
        <li key={user}>
          <FileLink url={app.apiIn(room).track(room, user, token)}>
            <bdi translate={false}>{name || text.roles.speaker}</bdi>
            {language && ` (${localName(language)})`}
          </FileLink>
        </li>
      ))}
    </ul>
  );
}
