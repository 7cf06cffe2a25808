import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Diagnosis } from "../../client/core/hearing.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useApp } from "../shared/hooks.ts";
import { Play } from "../shared/icons.tsx";

const refreshMs = 2_000;

/** CantHearSheet tells a listener why they may not hear the room, and what to do about it. */
export function CantHearSheet({ session, close }: { session: Session; close: () => void }): JSX.Element {
  const app = useApp();
  const [diagnosis, setDiagnosis] = useState<Diagnosis | null>(null);
  const [copied, setCopied] = useState<boolean | null>(null);
  const audio = useRef<HTMLAudioElement>(null);
  const [sound] = useState(() => URL.createObjectURL(testSound()));
  useEffect(() => {
    const offline = { verdict: "unreachable", code: "", details: "" } as const; // the reporter could not load
    const refresh = () => void session.reports.diagnose().then(setDiagnosis, () => (session.shown.value.joined ? setDiagnosis(offline) : close()));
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
    if (speaker !== "") await element.setSinkId(speaker).catch(() => undefined); // the device may be gone
    element.currentTime = 0;
    await element.play();
  };
  const copy = async () => {
    await navigator.clipboard.writeText(diagnosis?.details ?? "");
    return true;
  };
  const words = text.help;
  return (
    <Dialog title={words.title} close={close}>
      <div class="stack" role="status" data-verdict={diagnosis?.verdict}>
        <h3>{diagnosis ? words[diagnosis.verdict] : words.checking}</h3>
        {diagnosis && <p>{words[`${diagnosis.verdict}Remedy`]}</p>}
      </div>
      <div class="actions start">
        {diagnosis?.verdict === "blocked" && (
          <button type="button" class="primary" onClick={() => session.unlock()}>
            {words.unblock}
          </button>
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
    </Dialog>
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
