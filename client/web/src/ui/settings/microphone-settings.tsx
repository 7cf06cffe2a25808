import type { JSX } from "preact";
import { interprets } from "../../client/core/interpretation.ts";
import { onStage } from "../../client/core/view.ts";
import { usesModel } from "../../client/media/capture.ts";
import { choosesOutput, suppressesNoise } from "../../client/media/platform.ts";
import type { Session } from "../../client/room/session.ts";
import { keepSettings, type Settings, withNoise } from "../../client/room/settings.ts";
import { text } from "../../text/text.ts";
import { CheckField } from "../shared/check-field.tsx";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useBusy, useStore } from "../shared/hooks.ts";
import { DeviceChoice } from "./device-choice.tsx";
import { SoundCheck } from "./sound-check.tsx";
import { MoreOptions } from "../shared/menu-item.tsx";

/** MicrophoneSettings has the microphone test, the audio devices and their processing. With test, the test begins at once. */
export function MicrophoneSettings({ session, test, close }: { session: Session; test: boolean; close: () => void }): JSX.Element {
  const { settings } = useStore(session.shown);
  const [, run] = useBusy(); // controls stay enabled while busy, because disabling them would drop the focus

  const change = (next: typeof settings) => {
    keepSettings(next);
    void run(() => session.configure(next));
  };
  const filter = (of: "echo" | "gain", label: string, lead: string) => (
    <CheckField
      kind="switch"
      label={label}
      lead={lead}
      checked={settings.filters[of]}
      change={(on) => change({ ...settings, filters: { ...settings.filters, [of]: on } })}
    />
  );

  return (
    <Dialog title={text.mic.title} close={close}>
      <div class="form">
        <SoundCheck session={session} start={test} />
        {!settings.music && <NoiseField settings={settings} change={change} />}
        {choosesOutput() && <DeviceChoice session={session} of="speaker" />}
        {onStage(session.role) && <Keys session={session} settings={settings} change={change} />}
        <MoreOptions>
          {" "}
          <CheckField
            kind="switch"
            label={text.mic.music}
            lead={text.mic.musicLead}
            checked={settings.music}
            change={(on) => change({ ...settings, music: on })}
          />
          {!settings.music && filter("echo", text.mic.echo, text.mic.echoLead)}
          {!settings.music && filter("gain", text.mic.gain, text.mic.gainLead)}
        </MoreOptions>
        <Footer>
          <button type="button" class="primary" onClick={close}>
            {text.mic.done}
          </button>
        </Footer>
      </div>
    </Dialog>
  );
}

/** NoiseField selects the noise filter, and says what the selected one does. It offers the browser's filter only if a page can switch it. */
function NoiseField({ settings, change }: { settings: Settings; change: (settings: Settings) => void }): JSX.Element {
  const basic = suppressesNoise();
  const value = usesModel(settings) ? "model" : basic && settings.filters.noise ? "browser" : "off";
  const lead = { model: text.mic.noiseLead, browser: text.mic.noiseBrowserLead, off: !basic && settings.filters.echo && text.mic.noiseBuiltIn }[value];
  return (
    <label class="field">
      <span>{text.mic.noise}</span>
      <select name="noise" value={value} onChange={(event) => change({ ...settings, filters: withNoise(settings.filters, event.currentTarget.value) })}>
        <option value="model">{text.mic.noiseModel}</option>
        {basic && <option value="browser">{text.mic.noiseBrowser}</option>}
        <option value="off">{text.mic.noiseOff}</option>
      </select>
      {lead && <small class="soft">{lead}</small>}
    </label>
  );
}

/** Keys has the switches for push to talk and for the M key, which push to talk replaces. */
function Keys({ session, settings, change }: { session: Session; settings: Settings; change: (settings: Settings) => void }): JSX.Element {
  return (
    <>
      <CheckField
        kind="switch"
        label={text.mic.push}
        lead={text.mic.pushLead}
        checked={session.pushToTalk}
        disabled={interprets(session.shown.value.view, session.me) !== ""}
        change={(push) => change({ ...settings, push })}
      />
      {!session.pushToTalk && (
        <CheckField kind="switch" label={text.mic.muteKey} checked={settings.muteKey} change={(muteKey) => change({ ...settings, muteKey })} />
      )}
    </>
  );
}
