import { useEffect, useState, type ReactNode } from "react";
import type { Room, RoomEvents } from "rotunda-client";
import { useRoomEvent } from "rotunda-client/react";
import { describe, Notify, type Notice } from "./notify.ts";

/** Notices shows the room's latest notification or error. A notification disappears after six seconds. */
export function Notices({ room, children }: { room: Room; children: ReactNode }) {
  const [notice, setNotice] = useState<Notice | null>(null);
  useRoomEvent(room, "error", (error) => setNotice({ text: describe(error), error: true }));
  useRoomEvent(room, "news", (news) => {
    const text = textOf(news);
    if (text) setNotice({ text, error: false });
  });
  useEffect(() => {
    if (!notice || notice.error) return;
    const timer = setTimeout(() => setNotice(null), 6000);
    return () => clearTimeout(timer);
  }, [notice]);

  return (
    <Notify value={setNotice}>
      {children}
      <div className="notices" aria-live="polite">
        {notice && (
          <p className={notice.error ? "notice error" : "notice"}>
            {notice.text}
            <button aria-label="Dismiss" onClick={() => setNotice(null)}>
              ×
            </button>
          </p>
        )}
      </div>
    </Notify>
  );
}

function textOf(news: RoomEvents["news"]): string | undefined {
  switch (news.is) {
    case "raised":
      return `${news.name} asked to speak.`;
    case "you-on-stage":
      return "You are on stage. Unmute to speak.";
    case "language-removed":
      return "Your audio language was removed. You now hear the original.";
    case "you-off-stage":
      return "You are a listener again.";
    case "you-denied":
      return `The host denied your request. ${news.reason}`;
    case "you-muted":
      return `The host muted you. ${news.reason}`;
    case "you-warned":
      return `The host warned you. ${news.reason}`;
    case "mic-gone":
      return "Your microphone was disconnected, so you are muted.";
    default:
      return undefined;
  }
}
