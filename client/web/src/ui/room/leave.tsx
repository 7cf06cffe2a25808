import type { JSX } from "preact";
import { assignment } from "../../client/core/interpretation.ts";
import { text } from "../../text/text.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { Exits } from "./exits.tsx";
import { useApp } from "../shared/hooks.ts";
import { Door } from "../shared/icons.tsx";
import type { StatusProps } from "./status.tsx";

/** LeaveSheet asks the host whether to leave the room running or to end it. */
export function LeaveSheet({ session, view, open }: StatusProps): JSX.Element {
  const close = () => open(null);
  const app = useApp();
  const alone = Object.entries(view.participants).every(([user, { away }]) => user === view.host || away || assignment(view, user));
  const leave = () => {
    close();
    session.leave();
    app.go("/"); // the room counts the host as present while its page is open
    app.say(text.announce.left);
  };
  return (
    <Dialog title={text.leave.title} close={close}>
      <p>{alone ? text.leave.alone : text.leave.others}</p>
      <Exits session={session} view={view} open={open} />
      <Footer>
        <button type="button" class="plain" onClick={leave}>
          <Door />
          {text.leave.confirm}
        </button>

        <button type="button" class="primary" onClick={close}>
          {text.leave.stay}
        </button>
      </Footer>
    </Dialog>
  );
}
