import type { JSX } from "preact";
import type { View } from "../../client/core/view.ts";
import { onStage } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { useLater } from "../shared/hooks.ts";

interface Props {
  session: Session;
  part: "Prompt" | "Switch";
}

/** OwnCaptions loads a speaker's caption controls, if the room asks the speakers' devices for captions. */
export function OwnCaptions({ view, ...props }: Props & { view: View }): JSX.Element | null {
  return view.captions?.devices && onStage(props.session.role) ? <Loaded {...props} /> : null;
}

function Loaded({ session, part }: Props): JSX.Element | null {
  const Part = useLater(true, () => import("./own-captions.tsx"))?.[part];
  return Part ? <Part session={session} /> : null;
}
