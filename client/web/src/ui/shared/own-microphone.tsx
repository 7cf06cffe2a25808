import type { JSX } from "preact";
import { Store } from "../../client/core/store.ts";
import { text } from "../../text/text.ts";
import { Mic, MicOff } from "./icons.tsx";
import { useStore } from "./store.ts";

/** The state of the dock's microphone button. state is "" unless the microphone is connected, and toggle is null with push to talk. */
export const ownMicrophone = new Store<{ state: string; open: boolean; toggle: (() => void) | null }>({ state: "", open: false, toggle: null });

/** OwnMicrophone repeats the dock's microphone button in a dialog, which covers the dock. */
export function OwnMicrophone(): JSX.Element | null {
  const { state, open, toggle } = useStore(ownMicrophone);
  if (state === "") return null;
  const label = open ? text.room.muteSelf : text.room.unmuteSelf;
  return (
    <button type="button" class={`own-microphone mic-button ${open ? "open" : "shut"}`} disabled={!toggle} data-instant={open} onClick={() => toggle?.()}>
      {open ? <Mic /> : <MicOff />}
      <span>{state}</span>
      {toggle && <strong>{label}</strong>}
    </button>
  );
}
