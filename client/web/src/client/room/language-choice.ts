import type { Session } from "./session.ts";

/** rememberLanguage restores the audio language that the user chose in a room, and stores later choices. The default is the link's ?lang=. */
export function rememberLanguage(session: Session, room: string): void {
  const key = `rotunda.audio.${room}`;
  let stored = new URLSearchParams(location.search).get("lang") ?? "";
  try {
    stored = localStorage.getItem(key) ?? stored;
  } catch {
    // The default applies.
  }
  session.setLanguage(stored);
  session.shown.subscribe(() => {
    const { language } = session.shown.value;
    try {
      if (language !== stored) localStorage.setItem(key, (stored = language));
    } catch {
      // Without storage, the choice lasts until the page closes.
    }
  });
}
