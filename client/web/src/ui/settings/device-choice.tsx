import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Session } from "../../client/room/session.ts";
import { keepSettings } from "../../client/room/settings.ts";
import { text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";

interface Props {
  session: Session;
  of: "device" | "speaker";
  /** Whether a test is capturing audio. Browsers list the devices only after the user has allowed that. */
  capturing?: boolean;
}

/** DeviceChoice selects the microphone or the loudspeaker. It appears before the browser lists the devices, so that the controls below it do not move. */
export function DeviceChoice({ session, of, capturing }: Props): JSX.Element {
  const app = useApp();
  const { settings, microphone } = useStore(session.shown);
  const [devices, setDevices] = useState<MediaDeviceInfo[]>([]);
  useEffect(() => {
    const wanted = of === "device" ? "audioinput" : "audiooutput";
    const list = () =>
      void navigator.mediaDevices
        ?.enumerateDevices()
        .then((all) => setDevices(all.filter(({ kind, deviceId }) => kind === wanted && deviceId !== "" && deviceId !== "default")))
        .catch(() => setDevices([]));
    list();
    navigator.mediaDevices?.addEventListener("devicechange", list);
    return () => navigator.mediaDevices?.removeEventListener("devicechange", list);
  }, [of, capturing, microphone]);
  const choose = (id: string) => {
    const next = { ...settings, [of]: id };
    keepSettings(next);
    void app.attempt(() => session.configure(next));
  };
  const label = of === "device" ? text.mic.device : text.mic.speaker;
  const selected = devices.some(({ deviceId }) => deviceId === settings[of]) ? settings[of] : "";
  return (
    <label class="field">
      <span>{label}</span>
      <select name={of} value={selected} onChange={(event) => choose(event.currentTarget.value)}>
        <option value="">{text.mic.usual}</option>
        {devices.map((device) => (
          <option key={device.deviceId} value={device.deviceId}>
            {device.label || label}
          </option>
        ))}
      </select>
    </label>
  );
}
