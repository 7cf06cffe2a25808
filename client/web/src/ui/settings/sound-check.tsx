import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Verdict } from "../../client/core/sound-check.ts";
import { unlockElement } from "../../client/media/keep-alive.ts";
import { testMicrophone } from "../../client/media/microphone-test.ts";
import { choosesOutput } from "../../client/media/platform.ts";
import { isMuted } from "../../client/room/session-state.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { Mic, Play } from "../shared/icons.tsx";
import { DeviceChoice } from "./device-choice.tsx";

/**
 * SoundCheck selects the microphone and shows its level. On request, it records five seconds on this device, plays them back and classifies their level.
 * With start, it begins at once, unless that would mute the user.
 */
export function SoundCheck({ session, start }: { session: Session; start: boolean }): JSX.Element {
  const app = useApp();
  const { microphone, settings, track } = useStore(session.shown);
  const own = useStore(session.level);
  const [progress, setProgress] = useState<{ level: number; seconds: number } | null>(null);
  const [result, setResult] = useState<{ url: string; unfiltered: string; verdict: Verdict } | null>(null);
  const [running, setRunning] = useState<AbortController | null>(null);
  const audio = useRef<HTMLAudioElement>(null);
  const live = microphone === "on" && !isMuted(session) && !session.pushToTalk;
  const play = (url: string) =>
    void app.attempt(async () => {
      const element = audio.current;
      if (!element) return;
      if (live) await session.setMuted(true); // the room would hear the loudspeaker
      if (settings.speaker !== "" && choosesOutput()) await element.setSinkId(settings.speaker).catch(() => undefined); // the device may be gone
      element.src = url;
      await element.play().catch(() => undefined); // Safari may need a press of the button
    });
  useEffect(() => () => running?.abort(), [running, settings]);
  useEffect(() => setResult(null), [settings.device]);
  useEffect(() => {
    if (!result) return undefined;
    play(result.url);
    const element = audio.current;
    return () => {
      element?.removeAttribute("src");
      element?.load();
      [result.url, result.unfiltered].forEach((url) => URL.revokeObjectURL(url));
    };
  }, [result]);
  useEffect(() => {
    if (live) audio.current?.pause();
  }, [live]);

  const record = async () => {
    const controller = new AbortController();
    const { signal } = controller;
    if (audio.current) unlockElement(audio.current);
    setRunning(controller);
    setResult(null);
    try {
      if (live) await session.setMuted(true);
      const report = (level: number, leftMs: number) => setProgress({ level, seconds: Math.ceil(leftMs / 1000) });
      const { recording, unfiltered, verdict } = await testMicrophone({ sound: settings, captured: track, progress: report, signal });
      setResult({ url: URL.createObjectURL(recording), unfiltered: unfiltered ? URL.createObjectURL(unfiltered) : "", verdict });
    } catch (error) {
      if (!signal.aborted) app.trouble(error);
    }
    setRunning(null);
    setProgress(null);
  };
  useEffect(() => {
    if (start && !live && microphone !== "asking") void record();
  }, []);
  return (
    <div class="sound-check">
      <DeviceChoice session={session} of="device" capturing={progress !== null} />
      {(progress || microphone === "on") && (
        <label class="field">
          <span>{progress ? text.soundCheck.left({ n: progress.seconds }) : text.mic.level}</span>
          <meter class="loudness" min={0} max={1} high={0.95} value={progress?.level ?? own.level} />
        </label>
      )}
      <p role="status" class={result ? `verdict ${result.verdict}` : "soft fine"}>
        {result ? text.soundCheck[result.verdict] : progress ? text.soundCheck.speak : text.soundCheck.lead}
      </p>
      <div class="actions start">
        <button type="button" class="plain" disabled={running !== null || microphone === "asking"} onClick={() => void record()}>
          <Mic />
          {live ? text.soundCheck.muteAndTest : text.mic.test}
        </button>
        {result && (
          <button type="button" class="plain" onClick={() => play(result.url)}>
            <Play />
            {text.soundCheck.play}
          </button>
        )}
        {result?.unfiltered && (
          <button type="button" class="plain" onClick={() => play(result.unfiltered)}>
            <Play />
            {text.soundCheck.unfiltered}
          </button>
        )}
      </div>
      <audio ref={audio} />
    </div>
  );
}
