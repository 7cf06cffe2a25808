import type { JSX } from "preact";
import { interprets } from "../../client/core/interpretation.ts";
import { usesModel } from "../../client/media/capture.ts";
import type { Session } from "../../client/room/session.ts";
import { keepSettings, withNoise } from "../../client/room/settings.ts";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useBusy, useStore } from "../shared/hooks.ts";
import { DeviceChoice } from "./device-choice.tsx";
import { SoundCheck } from "./sound-check.tsx";

/** MicrophoneSettings lets the user choose audio devices and the browser's audio processing. */
export function MicrophoneSettings({ session, close }: { session: Session; close: () => void }): JSX.Element {
  const { settings } = useStore(session.shown);
  const [, run] = useBusy(); // controls stay enabled while busy, because disabling them would drop the focus

  const change = (next: typeof settings) => {
    keepSettings(next);
    void run(() => session.configure(next));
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
        <SoundCheck session={session} />
        {"setSinkId" in HTMLMediaElement.prototype && <DeviceChoice session={session} of="speaker" />}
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
