import { useEffect, useState } from "preact/hooks";
import type { Session } from "../../client/room/session.ts";

/**
 * How often the download token is renewed. A token lasts an hour, so a copied link is valid for at least 45 minutes.
 */
const renewMs = 15 * 60_000;

/** useDownloadToken returns a current download token: undefined while it is being fetched, and "" if none is needed or the node issues none. */
export function useDownloadToken(session: Session, needed: boolean): string | undefined {
  const [token, setToken] = useState<string>();
  useEffect(() => {
    if (!needed) return;
    const renew = () => void session.api.downloadToken().then(setToken, () => setToken((old) => old ?? ""));
    renew();
    const timer = setInterval(renew, renewMs);
    return () => {
      clearInterval(timer);
      setToken(undefined); // it may have expired when it is needed again
    };
  }, [session, needed]);
  return needed ? token : "";
}
