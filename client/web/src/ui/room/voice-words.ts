import type { Voice } from "../../client/core/voice.ts";
import { text } from "../../text/text.ts";

/** voiceWords returns what the page says about the microphone: the status in its button, and a warning above it or "". */
export function voiceWords(voice: Voice, backstage: boolean): { status: string; warning: string } {
  const words: Record<Voice, [string, string?]> = {
    off: [""],
    muted: [text.room.muted],
    live: [backstage ? text.backstage.title : text.room.heard],
    silent: [text.room.noSignal, text.room.noSignalHint],
    connecting: [text.room.micConnecting],
    unheard: [text.room.unheard, text.room.unheardHint],
    kept: [text.room.unheard, text.room.keptHint],
  };
  const [status, warning = ""] = words[voice];
  return { status, warning };
}
