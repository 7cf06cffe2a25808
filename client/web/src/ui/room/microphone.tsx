import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import { Store } from "../../client/core/store.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { ActionButton } from "../shared/action-button.tsx";
import { useApp, useStore } from "../shared/hooks.ts";
import { Mic, MicOff, Waveform } from "../shared/icons.tsx";
import { ownMicrophone } from "../shared/own-microphone.tsx";
import { useUndecided } from "./consent.ts";
import { ifAbleToSpeak } from "./may-speak.ts";
import { showsMuteButton } from "./microphone-guard.ts";
import { isSilenced, whyNotUnmute } from "./offers.ts";
import type { Sheet } from "./sheets.ts";
import { useUnheard } from "./unheard.ts";
import { isOpen } from "../../client/core/voice.ts";
import { voiceOf } from "../../client/room/session-state.ts";
import { attempts } from "../../client/core/line.ts";
import { voiceWords } from "./voice-words.ts";

const noNotice = { fault: "", state: "", talking: false };

/** microphoneNotice holds a fault that needs the user now, the reason why they are muted, and whether they are talking while muted. */
export const microphoneNotice = new Store(noNotice);

/** MicrophoneButton turns the microphone on, and then unmutes and mutes it. For a host who has just started the room, and during the user's turn, one tap does both. */
export function MicrophoneButton({ session, view, open: openSheet }: { session: Session; view: View; open: (sheet: Sheet) => void }): JSX.Element {
  const app = useApp();
  const state = useStore(session.shown);
  useLayoutEffect(() => showsMuteButton(session), [session]);
  const push = session.pushToTalk;
  const voice = voiceOf(session);
  const muted = !isOpen(voice);
  const connected = state.microphone === "on" && state.voice.at === "up" && !state.silent && !state.restarts;
  const silenced = useSilenced(session, view);
  const refusal = muted ? whyNotUnmute(view, session.me) : "";
  const usable = (connected && !refusal) || !muted; // a speaker can mute during an outage
  useEffect(() => {
    for (const stale of muted ? [text.backstage.live] : [text.announce.micOn, text.backstage.liveMuted]) app.unsay(stale);
  }, [app, muted]);
  // Android can silence the microphone of a hidden page, where only a sound reaches the speaker.
  useUnheard(state.stalled || (voice === "silent" && document.hidden), () => isOpen(voiceOf(session)));
  const wasUp = useRef(false); // since the microphone was turned on
  wasUp.current = state.microphone === "on" && (wasUp.current || state.voice.at === "up");
  const starting = state.microphone !== "on" || (muted && !wasUp.current);
  const failing = state.microphone === "on" && muted && attempts(state.voice) > 1 && session.phase === "live"; // otherwise the bar shows the outage
  const opening = useRef(false); // the user has turned the microphone on, and waits for its connection
  useEffect(() => {
    if (connected && opening.current && muted) app.say(text.announce.micOn);
    if (connected) opening.current = false;
  }, [connected]);
  const direct = (app.started === view.id || view.rotation?.user === session.me) && !push && !state.elsewhere && !refusal;

  const press = () => {
    if (state.microphone === "off") {
      const connect = async () => {
        opening.current = !direct;
        await session.openMicrophone();
        if (direct && session.shown.value.microphone === "on") await session.setMuted(false); // otherwise the user left during the permission prompt
      };
      void app.attempt(() => ifAbleToSpeak(openSheet, connect));
    } else if (usable && !push) void app.attempt(() => session.setMuted(!muted));
  };

  const label =
    silenced && muted ? text.room.micSilenced
    : state.microphone === "off" ? (state.elsewhere ? text.room.speakHere : direct ? text.room.speak : text.room.micOpen)
    : state.microphone === "asking" ? text.room.micAsking
    : starting ? text.phases.connecting
    : push ? text.room.hold
    : muted ? text.room.unmute
    : text.room.mute;
  const hold = (held: boolean) => {
    if ((usable || !held) && push && held !== session.shown.value.held) void app.attempt(() => session.hold(held));
  };
  useKeys(usable || state.held, push ? hold : undefined, state.settings.muteKey ? press : undefined);
  const words = voiceWords(voice, !!view.backstage);
  const status = starting ? "" : words.status;
  useAnnouncedVoice(status, !muted, !!words.warning);
  if (failing) words.warning = state.voiceRefused ? text.mic.refused : text.mic.unreachable;
  useEffect(() => {
    if (!words.warning) return undefined;
    app.say(words.warning);
    return () => app.unsay(words.warning);
  }, [app, words.warning]);
  useLayoutEffect(() => {
    ownMicrophone.set({ state: voice === "kept" ? words.warning : status, open: !muted, toggle: push || !usable ? null : press });
    return () => ownMicrophone.set({ state: "" });
  }, [status, voice, usable, push]);
  const configure = () => openSheet({ is: "microphone" });
  const undecided = useUndecided(session, view);
  const reason =
    silenced ? text.moderation.youSilenced
    : state.elsewhere ? text.room.elsewhere
    : state.interrupted ? text.room.interrupted
    : state.wasAway ? text.room.wasAway
    : state.microphone === "on" ? refusal
    : "";
  useLayoutEffect(() => microphoneNotice.set({ fault: reason ? "" : words.warning, state: reason, talking: connected && muted && state.mutedHint }));
  useLayoutEffect(() => () => microphoneNotice.set(noNotice), []);

  return (
    <>
      <ActionButton
        class={muted ? "mic-button shut" : `mic-button open ${voice}`}
        icon={
          <>
            <Level session={session} />
            {muted ? <MicOff /> : <Mic />}
          </>
        }
        label={label}
        state={status}
        disabled={(state.muting && muted && !push) || (state.microphone === "off" ? undecided || silenced : !usable)}
        data-instant={!muted}
        onClick={press}
        onPointerDown={() => hold(true)}
        onPointerUp={() => hold(false)}
        onPointerCancel={() => hold(false)}
        onPointerLeave={() => hold(false)}
        onContextMenu={(event) => push && event.preventDefault()}
      />
      <button type="button" class="round quiet" aria-label={text.room.micSettings} title={text.room.micSettings} onClick={configure}>
        <Waveform />
      </button>
    </>
  );
}

/**
 * useAnnouncedVoice announces each change of the microphone's status, which the user may have made with a key or not at all. The
 * first connection and warnings have their own announcements.
 */
function useAnnouncedVoice(status: string, open: boolean, warns: boolean): void {
  const app = useApp();
  const before = useRef({ status, words: "" });
  useEffect(() => {
    if (status === before.current.status) return;
    const words = warns || (before.current.status === "" && !open) ? "" : status || text.announce.micOff;
    if (before.current.words) app.unsay(before.current.words);
    if (words) app.say(words);
    before.current = { status, words };
  }, [status]);
}

/** useSilenced reports whether a moderator keeps the user muted, and announces when that begins and ends. */
function useSilenced(session: Session, view: View): boolean {
  const app = useApp();
  const silenced = isSilenced(view, session.me);
  const before = useRef(false);
  useEffect(() => {
    app.unsay(silenced ? text.moderation.youReleased : text.moderation.youSilenced);
    if (silenced) app.say(text.moderation.youSilenced);
    else if (before.current) app.note(text.moderation.youReleased);
    before.current = silenced;
  }, [silenced]);
  return silenced;
}

const usesSpace = "input, textarea, select, dialog, a, button:not(.mic-button)";
const usesLetters = "input:not([type=checkbox], [type=radio], [type=range], [readonly]), textarea, select";

/** isM also accepts the key in M's position on a keyboard without Latin letters. */
const isM = ({ key, code }: KeyboardEvent): boolean => key.toLowerCase() === "m" || (code === "KeyM" && key.length <= 2 && key.charCodeAt(0) > 0x36f);

/**
 * useKeys handles the keys of a connected microphone. M mutes and unmutes, except in a text field. The space bar is held to talk,
 * unless the focused element uses it.
 */
function useKeys(on: boolean, hold: ((held: boolean) => void) | undefined, toggle: (() => void) | undefined): void {
  const latest = useRef({ hold, toggle });
  latest.current = { hold, toggle };
  useLayoutEffect(() => {
    // not after the next picture: a key pressed as the button appears counts
    if (!on) return;
    const taken = (event: KeyboardEvent) =>
      event.ctrlKey || event.metaKey || event.altKey || (event.target as Element).closest(event.code === "Space" ? usesSpace : usesLetters) !== null;
    const down = (event: KeyboardEvent) => {
      const { hold, toggle } = latest.current;
      if (event.repeat || taken(event)) {
        if (event.code === "Space" && hold && !taken(event)) event.preventDefault();
        return;
      }
      if (event.code === "Space" && hold) {
        event.preventDefault(); // the page would scroll, or the button be pressed
        hold(true);
      } else if (isM(event) && !hold) toggle?.();
    };
    const up = (event: KeyboardEvent) => {
      if (event.code !== "Space" || !latest.current.hold) return;
      if (!taken(event)) event.preventDefault();
      latest.current.hold(false);
    };
    const away = () => latest.current.hold?.(false); // the key is let go where this page cannot see it
    window.addEventListener("keydown", down);
    window.addEventListener("keyup", up);
    window.addEventListener("blur", away);
    return () => {
      window.removeEventListener("keydown", down);
      window.removeEventListener("keyup", up);
      window.removeEventListener("blur", away);
    };
  }, [on]);
}

/** Level is the meter behind the button; it has its own store, so that the room is not drawn again for it. */
function Level({ session }: { session: Session }): JSX.Element {
  const { level } = useStore(session.level);
  return <span class="mic-level" style={{ transform: `scale(${(1 + level * 0.35).toFixed(2)})`, opacity: level > 0.05 ? 1 : 0 }} />;
}
