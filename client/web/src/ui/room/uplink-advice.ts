import { useEffect, useState } from "preact/hooks";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useStore } from "../shared/hooks.ts";

const refreshMs = 5_000;

/**
 * useUplinkAdvice returns a warning while the user's audio arrives badly at their node, and otherwise "". An overloaded node cannot
 * distinguish its own delays from those of the network, so the warning gives no advice until the node has said whether it is overloaded.
 */
export function useUplinkAdvice(session: Session, view: View): string {
  const { poorUplinks } = useStore(session.presence);
  const poor = poorUplinks.includes(view.participants[session.me ?? ""]?.ssrc ?? -1);
  const [overloaded, setOverloaded] = useState<boolean>();
  useEffect(() => {
    if (!poor) return undefined;
    let current = true;
    const refresh = async () => {
      const answer = await session.reports.nodeOverloaded().catch(() => undefined);
      if (current) setOverloaded((before) => answer ?? before);
    };
    void refresh();
    const timer = setInterval(() => void refresh(), refreshMs);
    return () => {
      current = false;
      clearInterval(timer);
      setOverloaded(undefined);
    };
  }, [poor, session]);
  if (!poor) return "";
  if (overloaded === undefined) return text.connection.poor;
  return overloaded ? text.connection.nodeOverloaded : text.connection.yoursPoor;
}
