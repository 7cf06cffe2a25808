import type { RecordingFormat } from "../../client/core/page-api.ts";
import { isPrivate } from "../../client/core/place.ts";
import type { Recorded } from "../../client/core/recorded.ts";
import { replayFormats } from "../../client/media/replay-formats.ts";
import type { Session } from "../../client/room/session.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { useDownloadToken } from "./download-token.ts";

/** The formats that this browser plays. */
export const formats = replayFormats();

interface Files {
  sources: string[] | null; // for the player; null while they wait for a token
  download: string | null;
  mp3: (query?: string) => string | null; // query is that of a passage's link
}

/** useFile returns the URLs of a recording's files. */
export function useFile(session: Session, room: string, recorded: Recorded, edition: number, language: string): Files {
  const app = useApp();
  const { door } = useStore(app.state);
  const restricted = recorded.access === "private" || door?.guests === false;
  const guarded = restricted || isPrivate(room); // a private room's invitation link may be enough
  const token = useDownloadToken(session, guarded && session.me !== undefined);
  const url = (credential: string | boolean, as?: RecordingFormat) => app.apiIn(room).recording(room, credential, edition, as, language);
  return {
    // The user's own token is the last resort, for a node that does not accept the download token. Links never contain it.
    sources: token === undefined ? null : replayFormats(recorded.mp3Ready).flatMap((format) => [url(token || guarded, format), url(guarded, format)]),
    download: token || !restricted ? url(token ?? "") : null,
    // The URL always has the parameter edition.
    mp3: (query = "") => (recorded.mp3 && (token || !restricted) ? url(token ?? "", "mp3") + query.replace("?", "&") : null),
  };
}
