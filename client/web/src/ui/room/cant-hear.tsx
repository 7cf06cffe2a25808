import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Diagnosis } from "../../client/core/hearing.ts";
import { positionOf } from "../../client/core/line.ts";
import { onStage } from "../../client/core/view.ts";
import { choosesOutput } from "../../client/media/platform.ts";
import { voiceOf } from "../../client/room/session-state.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useApp, useStore } from "../shared/hooks.ts";
import { Play, Waveform } from "../shared/icons.tsx";
import { ConnectionDetails } from "./connection.tsx";
import type { StatusProps } from "./sheets.ts";
import { useUplinkAdvice } from "./uplink-advice.ts";
import { voiceWords } from "./voice-words.ts";

const refreshMs = 2_000;

/** CantHearSheet says why the user may not hear the room or be heard in it, and shows their connection. */
export function CantHearSheet(props: StatusProps): JSX.Element {
  const { session, open } = props;
  const close = () => open(null);
  return (
    <Dialog title={text.help.title} close={close}>
      <Playback session={session} close={close} />
      {onStage(session.role) && !session.waits && <OwnVoice {...props} />}
      <ConnectionDetails session={session} />
    </Dialog>
  );
}

/** OwnVoice tells a speaker whether their audio reaches the room. */
function OwnVoice({ session, view, open }: StatusProps): JSX.Element {
  const { elsewhere } = useStore(session.shown);
  const voice = voiceOf(session);
  const { status, warning } = voiceWords(voice, false);
  const sending = useUplinkAdvice(session, view) || text.help.sending;
  const off = elsewhere ? text.room.elsewhere : text.help.micOff;
  return (
    <section class="stack">
      <h3>{text.help.heard}</h3>
      <p>{voice === "live" ? sending : voice === "off" ? off : warning || status}</p>
      <div class="actions start">
        <button type="button" class="plain" onClick={() => open({ is: "microphone" })}>
          <Waveform />
          {text.room.micSettings}
        </button>
      </div>
    </section>
  );
}

/** explain returns the heading and the remedy for a verdict. The verdict ignores the user's own microphone. */
function explain(session: Session, verdict: Diagnosis["verdict"] | undefined): [heading: string, remedy?: string] {
  const words = text.help;
  if (session.waits) return [text.phases.scheduled, text.backstage.waiting];
  const { cached, lockedOut, sound } = session.shown.value;
  if (lockedOut) return [text.refused.locked, text.room.lockedOut];
  if (!verdict) return [words.checking];
  if (verdict === "full") return [words.full, positionOf(sound) > 0 ? text.refused.inLine({ position: positionOf(sound) }) : text.refused.wait];
  if (verdict === "good" && cached) return [words.good, `${text.room.cached} ${words.goodRemedy}`];
  const alone = onStage(session.role) && (verdict === "muted" || verdict === "quiet");
  return alone ? [words.nobodyElse, words.goodRemedy] : [words[verdict], words[`${verdict}Remedy`]];
}

/** Playback diagnoses the received audio, and plays a test sound. */
function Playback({ session, close }: { session: Session; close: () => void }): JSX.Element {
  const app = useApp();
  const [diagnosis, setDiagnosis] = useState<Diagnosis | null>(null);
  useStore(session.shown, (state) => state.lockedOut);
  const [copied, setCopied] = useState<boolean | null>(null);
  const audio = useRef<HTMLAudioElement>(null);
  const [sound] = useState(() => URL.createObjectURL(testSound()));
  useEffect(() => {
    const offline = { verdict: "unreachable", code: "", details: "" } as const; // the reporter could not load
    const refresh = () => {
      if (session.waits || session.shown.value.lockedOut) return setDiagnosis(null);
      session.reports.diagnose().then(setDiagnosis, () => (session.shown.value.joined ? setDiagnosis(offline) : close()));
    };
    refresh();
    const timer = setInterval(refresh, refreshMs);
    return () => {
      clearInterval(timer);
      URL.revokeObjectURL(sound);
    };
  }, [session]);
  const play = async () => {
    const element = audio.current!;
    const { speaker } = session.shown.value.settings;
    if (speaker !== "" && choosesOutput()) await element.setSinkId(speaker).catch(() => undefined); // the device may be gone
    element.currentTime = 0;
    await element.play();
  };
  const copy = async () => {
    await navigator.clipboard.writeText(diagnosis?.details ?? "");
    return true;
  };
  const words = text.help;
  const [heading, remedy] = explain(session, diagnosis?.verdict);
  return (
    <>
      <div class="stack" role="status" data-verdict={diagnosis?.verdict}>
        <h3>{heading}</h3>
        {remedy && <p>{remedy}</p>}
      </div>
      <div class="actions start">
        {diagnosis?.verdict === "blocked" && (
          <Footer>
            <button type="button" class="primary" onClick={() => session.unlock()}>
              {words.unblock}
            </button>
          </Footer>
        )}
        <button type="button" class="plain" onClick={() => void app.attempt(play)}>
          <Play />
          {words.test}
        </button>
        <button type="button" class="plain" disabled={!diagnosis?.details} onClick={() => void copy().then(setCopied, () => setCopied(false))}>
          {copied ? words.copied : words.copy}
        </button>
      </div>
      {diagnosis?.code && <p class="soft fine">{words.code({ code: diagnosis.code })}</p>}
      {copied === false && <textarea readOnly rows={7} dir="ltr" aria-label={words.copy} value={diagnosis?.details} />}
      <audio ref={audio} src={sound} preload="none" />
    </>
  );
}

/** testSound returns a WAV file with three rising tones. It plays on an audio element like the room, because iPhones can silence Web Audio. */
function testSound(): Blob {
  const [rate, toneSamples] = [16_000, 5_000];
  const samples = Int16Array.from({ length: 3 * toneSamples }, (_, i) => {
    const hertz = [523, 659, 784][Math.floor(i / toneSamples)]!;
    return 8_000 * Math.sin((Math.PI * (i % toneSamples)) / toneSamples) * Math.sin((2 * Math.PI * hertz * i) / rate);
  });
  const format = Uint32Array.of(16, 0x1_0001, rate, 2 * rate, 0x10_0002); // its size, mono PCM, the rates, and 16-bit samples
  const parts = ["RIFF", Uint32Array.of(36 + samples.byteLength), "WAVEfmt ", format, "data", Uint32Array.of(samples.byteLength), samples];
  return new Blob(parts, { type: "audio/wav" });
}
