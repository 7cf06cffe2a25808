import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { interprets } from "../../client/core/interpretation.ts";
import { usesModel } from "../../client/media/capture.ts";
import type { Session } from "../../client/room/session.ts";
import { keepSettings, withNoise } from "../../client/room/settings.ts";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useBusy, useStore } from "../shared/hooks.ts";
import { SoundCheck } from "./sound-check.tsx";

/** MicrophoneSettings lets the user choose audio devices and the browser's audio processing. */
export function MicrophoneSettings({ session, close }: { session: Session; close: () => void }): JSX.Element {
  const { settings } = useStore(session.shown);
  const [devices, setDevices] = useState<MediaDeviceInfo[]>([]);
  const [, run] = useBusy(); // controls stay enabled while busy, because disabling them would drop the focus

  useEffect(() => {
    const list = () =>
      void navigator.mediaDevices
        ?.enumerateDevices()
        .then((all) => setDevices(all.filter((device) => device.deviceId !== "" && device.deviceId !== "default")))
        .catch(() => setDevices([]));
    list();
    navigator.mediaDevices?.addEventListener("devicechange", list);
    return () => navigator.mediaDevices?.removeEventListener("devicechange", list);
  }, []);

  const change = (next: typeof settings) => {
    keepSettings(next);
    void run(() => session.configure(next));
  };
  const choice = (label: string, kind: MediaDeviceKind, of: "device" | "speaker") => {
    const offered = devices.filter((device) => device.kind === kind);
    return (
      offered.length > 0 && (
        <label class="field">
          <span>{label}</span>
          <select value={settings[of]} onChange={(event) => change({ ...settings, [of]: event.currentTarget.value })}>
            <option value="">{text.mic.usual}</option>
            {offered.map((device) => (
              <option key={device.deviceId} value={device.deviceId}>
                {device.label || label}
              </option>
            ))}
          </select>
        </label>
      )
    );
  };
  const filter = (of: "echo" | "gain", label: string, lead: string) => (
    <label class="check">
      <input
        type="checkbox"
        role="switch"
        checked={settings.filters[of]}
        onChange={(event) => change({ ...settings, filters: { ...settings.filters, [of]: event.currentTarget.checked } })}
      />
      <span>
        {label}
        <small class="soft">{lead}</small>
      </span>
    </label>
  );

  return (
    <Dialog title={text.mic.title} close={close}>
      <div class="form">
        {choice(text.mic.device, "audioinput", "device")}
        {"setSinkId" in HTMLMediaElement.prototype && choice(text.mic.speaker, "audiooutput", "speaker")}
        <SoundCheck session={session} />
        <label class="check">
          <input type="checkbox" role="switch" checked={settings.music} onChange={(event) => change({ ...settings, music: event.currentTarget.checked })} />
          <span>
            {text.mic.music}
            <small class="soft">{text.mic.musicLead}</small>
          </span>
        </label>
        {!settings.music && (
          <>
            <label class="field">
              <span>{text.mic.noise}</span>
              <select
                value={usesModel(settings) ? "model" : settings.filters.noise ? "browser" : "off"}
                onChange={(event) => change({ ...settings, filters: withNoise(settings.filters, event.currentTarget.value) })}
              >
                <option value="model">{text.mic.noiseModel}</option>
                <option value="browser">{text.mic.noiseBrowser}</option>
                <option value="off">{text.mic.noiseOff}</option>
              </select>
              <small class="soft">{text.mic.noiseLead}</small>
            </label>
            {filter("echo", text.mic.echo, text.mic.echoLead)}
            {filter("gain", text.mic.gain, text.mic.gainLead)}
          </>
        )}
        <label class="check">
          <input
            type="checkbox"
            role="switch"
            checked={session.pushToTalk}
            disabled={interprets(session.shown.value.view, session.me) !== ""}
            onChange={(event) => change({ ...settings, push: event.currentTarget.checked })}
          />
          <span>
            {text.mic.push}
            <small class="soft">{text.mic.pushLead}</small>
          </span>
        </label>
        <p class="soft fine">{text.mic.keys}</p>
        <div class="actions">
          <button type="button" class="primary" onClick={close}>
            {text.mic.done}
          </button>
        </div>
      </div>
    </Dialog>
  );
}
