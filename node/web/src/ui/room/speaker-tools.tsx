// The parts that only speakers fetch.
import type { JSX } from "preact";
import { text } from "../../text/text.ts";
import { PlaySheet } from "../host/play-audio.tsx";
import { MicrophoneSettings } from "../settings/microphone-settings.tsx";
import { SoundCheck } from "../settings/sound-check.tsx";
import { Dialog } from "../shared/dialog.tsx";
import type { StatusProps } from "./status.tsx";

export { PlayBar } from "../host/play-audio.tsx";

export type SpeakerSheetProps = StatusProps & { is: "microphone" | "sound-check" | "play" };

export function SpeakerSheet({ is, ...props }: SpeakerSheetProps): JSX.Element {
  const close = () => props.open(null);
  if (is === "play") return <PlaySheet {...props} />;
  if (is === "microphone") return <MicrophoneSettings session={props.session} close={close} />;
  return (
    <Dialog title={text.mic.title} close={close}>
      <SoundCheck session={props.session} start />
    </Dialog>
  );
}
