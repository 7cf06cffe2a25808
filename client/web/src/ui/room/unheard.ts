import { useEffect } from "preact/hooks";
import { confirmedMs } from "../../client/core/delivery.ts";
import { text } from "../../text/text.ts";
import { useApp } from "../shared/hooks.ts";

const toneSeconds = 0.15;

/** useUnheard tells a speaker, with a sound, when nobody can hear them, and afterwards how much the room has missed. */
export function useUnheard(stalled: boolean, open: () => boolean): void {
  const app = useApp();
  useEffect(() => {
    if (!stalled) return undefined;
    const since = performance.now() - confirmedMs;
    app.say(text.room.unheard);
    chime([660, 440]);
    return () => {
      app.unsay(text.room.unheard);
      app.note(text.room.roomMissed({ n: Math.round((performance.now() - since) / 1000) }));
      if (open()) chime([440, 660]);
    };
  }, [app, stalled]);
}

/** chime plays a series of short tones. A page that captures a microphone may play without a tap. */
function chime(hertz: readonly number[]): void {
  const context = new AudioContext();
  const oscillator = new OscillatorNode(context);
  const gain = new GainNode(context, { gain: 0 });
  hertz.forEach((each, i) => {
    const at = context.currentTime + i * toneSeconds;
    oscillator.frequency.setValueAtTime(each, at);
    gain.gain.setTargetAtTime(0.15, at, 0.01).setTargetAtTime(0, at + toneSeconds - 0.04, 0.01);
  });
  oscillator.connect(gain).connect(context.destination);
  setTimeout(() => void context.close(), 2_000); // a context that the browser does not start never ends
  oscillator.start();
  oscillator.stop(context.currentTime + (hertz.length + 1) * toneSeconds);
}
