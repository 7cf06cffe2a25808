import { useEffect, useMemo, useState } from "preact/hooks";
import type { CaptionState } from "../../client/core/captions.ts";
import type { Reading } from "../../client/room/device-translation.ts";
import { DeviceTranslation } from "../../client/room/device-translation.ts";
import { readerLanguages } from "./caption-settings.ts";

/** useReading translates captions on this device if the room lacks the user's language. download must be called in a user gesture. */
export function useReading(state: CaptionState, offered: readonly string[], choice: string): [reading: Reading, download: () => void] {
  const [version, setVersion] = useState(0);
  const [translation] = useState(() => new DeviceTranslation(readerLanguages()[0]!, () => setVersion((n) => n + 1)));
  useEffect(() => () => translation.close(), []);
  return [useMemo(() => translation.read(state, offered, choice), [state, offered.join(), choice, version]), () => translation.download()];
}
