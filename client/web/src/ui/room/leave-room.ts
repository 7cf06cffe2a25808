import type { App } from "../../app.ts";
import { onStage, place } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";

/** lowerHand withdraws the user's request to speak, if they have one. */
export function lowerHand(app: App, session: Session): void {
  const { view } = session.shown.value;
  if (view && place(view, session.me) > 0) void app.attempt(() => session.api.withdraw());
}

/** leaveRoom stops the audio and tells the room. A user on stage goes to the lobby, because the room counts them as present while its page is open. */
export function leaveRoom(app: App, session: Session): void {
  const { view } = session.shown.value;
  const { me } = session;
  lowerHand(app, session);
  if (me && view?.rotation?.user === me) void app.attempt(() => session.api.setRole(me, "listener")); // the next turn starts at once
  session.leave();
  if (onStage(session.role) && view?.state === "live") app.go("/");
  app.say(text.announce.left);
}
