import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { grantOf } from "../../client/core/api.ts";
import { assignment } from "../../client/core/interpretation.ts";
import type { View } from "../../client/core/view.ts";
import { mayAsk, mayReact, onStage, place } from "../../client/core/view.ts";
import { hasWebRTC, playsLive } from "../../client/media/platform.ts";
import type { Session } from "../../client/room/session.ts";
import { text } from "../../text/text.ts";
import { ActionButton } from "../shared/action-button.tsx";
import { useBottomBar } from "../shared/bottom-bar.ts";
import { Dialog, Footer } from "../shared/dialog.tsx";
import { useAnnouncement, useApp, useBusy, useLater, useStore } from "../shared/hooks.ts";
import { Check, Cross, Door, Hand, HandDown, Play, Smile, Waveform } from "../shared/icons.tsx";
import { leaveRoom } from "./leave-room.ts";
import { ifAbleToSpeak } from "./may-speak.ts";
import { isSilenced, whyNoPlace, whyNotAsk } from "./offers.ts";
import type { Sheet } from "./sheets.ts";
import { MicrophoneButton } from "./microphone.tsx";
import { Legal } from "../shared/legal.tsx";
import { NameField, useName } from "../shared/name.tsx";
import { Reactions } from "./reactions.tsx";
import { Wait } from "../shared/wait.tsx";
import { milestone, Notices } from "./notices.tsx";

/** Dock is the bar at the thumb: what this person can do now, in one row. Whatever there is to say about it stands above the row. */
export function Dock({ session, view, open }: { session: Session; view: View; open: (sheet: Sheet) => void }): JSX.Element {
  const { joined } = useStore(session.shown);
  const bar = useBottomBar();
  const Controls = view.state === "scheduled" ? Scheduled : joined ? Inside : Join;
  return (
    <section ref={bar} class="dock" aria-label={text.room.dock}>
      <Notices session={session} view={view} open={open} />
      {view.captions && <Captions session={session} view={view} part="CaptionsPanel" />}
      {joined && assignment(view, session.me) && <Interpreter session={session} view={view} />}
      {joined && onStage(session.role) && <Played session={session} />}
      <Controls session={session} view={view} open={open} />
    </section>
  );
}

/** Inside is the bar of somebody who hears the room: what they can do next, and then what is always in the same place. */
function Inside({ session, view, open }: { session: Session; view: View; open: (sheet: Sheet) => void }): JSX.Element {
  const app = useApp();
  const { blocked, unmutesAtTurn, microphone } = useStore(session.shown);
  const [reacting, setReacting] = useState(false);
  const inviter = session.me === undefined ? undefined : view.invitations[session.me]?.by;
  const waiting = place(view, session.me);
  const skipped = !!view.rotation && isSilenced(view, session.me);
  const position = inviter !== undefined || waiting === 0 ? "" : skipped ? text.moderation.youSilenced : waiting === 1 ? text.room.next : text.room.place({ n: waiting });
  useAnnouncement(position, milestone(waiting));
  const reacts = mayReact(view, session.role);
  const leave = () => (session.role === "host" ? open({ is: "leave" }) : leaveRoom(app, session));
  const prompt = blocked ? <Resume session={session} /> : inviter !== undefined && <Invitation session={session} open={open} />;
  const speaks = microphone === "on"; // a prompt must not replace the mute button
  return (
    <>
      <div class="dock-words">
        <Missed session={session} />
        {inviter !== undefined && !assignment(view, session.me) && <p>{text.room.invited({ name: view.participants[inviter]?.name ?? inviter })}</p>}
        {inviter !== undefined && whyNoPlace(view) && <p class="soft">{whyNoPlace(view)}</p>}
        {inviter !== undefined && view.questions && !assignment(view, session.me) && <p class="soft">{text.questions.reveals}</p>}
        {position !== "" && (
          <p>
            {position}
            <span class="soft" hidden={skipped}>
              <Wait view={view} place={waiting} />
              {unmutesAtTurn && <> {text.turns.opens}</>}
            </span>
          </p>
        )}
        {view.rotation && inviter === undefined && waiting === 0 && !onStage(session.role) && !whyNotAsk(view, session.me) && <p class="soft">{text.turns.opens}</p>}
      </div>
      {reacting && reacts && <Reactions session={session} />}
      {prompt && speaks && <div class="dock-row">{prompt}</div>}
      <div class="dock-row">
        {prompt && !speaks ? (
          prompt
        ) : onStage(session.role) ? (
          <MicrophoneButton session={session} view={view} open={open} />
        ) : waiting > 0 ? (
          <HandUp session={session} open={open} />
        ) : (
          <Ask session={session} view={view} open={open} />
        )}
        {reacts && (
          <button type="button" class="round quiet" aria-label={text.reactions.title} title={text.reactions.title} aria-expanded={reacting} onClick={() => setReacting(!reacting)}>
            <Smile />
          </button>
        )}
        <button type="button" class="round quiet" aria-label={text.room.leave} title={text.room.leave} onClick={leave}>
          <Door />
        </button>
      </div>
    </>
  );
}

/** Resume starts playback that the browser or the system has paused. */
export function Resume({ session }: { session: Session }): JSX.Element {
  return <ActionButton icon={<Play />} label={text.room.tap} onClick={() => session.unlock()} />;
}

/** Missed loads the controls for missed audio in advance, because they cannot load during an outage. */
function Missed({ session }: { session: Session }): JSX.Element | null {
  const earlier = useLater(false, () => import("./catch-up.tsx"));
  return earlier && <earlier.CatchUpBar session={session} />;
}

/** Played loads the bar for played audio, and with it a speaker's sheets. */
function Played({ session }: { session: Session }): JSX.Element | null {
  const part = useLater(session.shown.value.playing, () => import("./speaker-tools.tsx"));
  return part && <part.PlayBar session={session} />;
}

/** Interpreter loads the bar of an interpreter. */
function Interpreter(props: { session: Session; view: View }): JSX.Element | null {
  const part = useLater(true, () => import("./menu.tsx"));
  return part && <part.InterpreterBar {...props} />;
}

/** Captions loads the captions button or panel. Only rooms with captions render it. */
export function Captions({ part, ...props }: { session: Session; view: View; part: "CaptionsButton" | "CaptionsPanel" }): JSX.Element | null {
  const Part = useLater(true, () => import("./captions.tsx"))?.[part];
  return Part ? <Part {...props} /> : null;
}

/** Scheduled loads the controls of a room that has not started. */
function Scheduled(props: Parameters<typeof Dock>[0]): JSX.Element | null {
  const part = useLater(true, () => import("./backstage.tsx"));
  return part && <part.ScheduledDock {...props} />;
}

/** Which version of a room's rules this visit has agreed to. */
export const agreedTo = new Map<string, number>();

/** Join is the one tap: it says who comes in, and starts the sound. Rules of the house are shown once, before that. */
export function Join({ session, view, open, label = text.room.listen }: Parameters<typeof Dock>[0] & { label?: string }): JSX.Element {
  const app = useApp();
  const [name, setName] = useName();
  const [reading, setReading] = useState(false);
  const [busy, run] = useBusy();
  const granted = grantOf(app.state.value.identity?.token, view.id); // by a personal link
  const stage = onStage(session.role) || granted;
  const linked = useStore(app.state, ({ place }) => place.key !== "") && !stage && hasWebRTC(); // by a speaker link
  const version = view.rulesVersion ?? 1;
  const rules = stage || agreedTo.get(view.id) === version ? "" : (view.rules ?? "");
  const enter = () => {
    session.unlock();
    void run(async () => {
      await app.identifyListener(name, session);
      agreedTo.set(view.id, version);
      session.join();
      const { place } = app.state.value;
      const enterByLink = async () => (await import("../../client/room/backstage.ts")).enterByLink(session, place.key);
      if (onStage(session.role)) return;
      if (granted) await ifAbleToSpeak(open, () => session.api.request("")); // the node knows what the token gives
      else if (place.key !== "") await ifAbleToSpeak(open, () => app.useKey(enterByLink));
      else if (place.speak && mayAsk(view, session.me)) await ifAbleToSpeak(open, () => session.ask(""));
    });
  };
  const submit = (event: Event) => {
    event.preventDefault();
    if (rules === "") enter();
    else setReading(true);
  };
  const hint = view.raid ? text.refused.raid : linked ? text.room.bySpeakerLink : hasWebRTC() ? text.room.noMicrophoneYet : text.mic.listensOnly;
  if (!playsLive()) {
    return (
      <>
        <p class="dock-words">{text.browser.noAudio}</p>
        <button type="button" class="primary" onClick={() => open({ is: "other-browser" })}>
          {text.browser.title}
        </button>
      </>
    );
  }
  return (
    <>
      <form class="join dock-row wraps" onSubmit={submit}>
        <NameField value={name} change={setName} slim />
        <button type="submit" class="primary grow" disabled={busy}>
          <Play />
          {stage ? text.room.enter : linked && view.state === "live" ? text.room.accept : label}
        </button>
      </form>
      {!stage && <p class="soft fine">{hint}</p>}
      <Legal />
      {reading && (
        <Rules
          rules={rules}
          agree={() => {
            setReading(false);
            enter();
          }}
          close={() => setReading(false)}
        />
      )}
    </>
  );
}

/** Rules are the house's, to be agreed to at the door. */
function Rules({ rules, agree, close }: { rules: string; agree: () => void; close: () => void }): JSX.Element {
  return (
    <Dialog title={text.room.rules} close={close}>
      <p class="about" dir="auto" tabIndex={0}>
        {rules}
      </p>
      <Footer>
        <button type="button" class="primary" onClick={agree}>
          <Check />
          {text.room.rulesAgree}
        </button>
      </Footer>
    </Dialog>
  );
}

/** Invitation waits for a yes or a no; nobody comes on stage without it. */
export function Invitation({ session, open }: { session: Session; open: (sheet: Sheet) => void }): JSX.Element {
  const [busy, run] = useBusy();
  const me = session.me ?? "";
  const { view } = session.shown.value;
  return (
    <>
      <ActionButton
        icon={<Check />}
        label={assignment(view, me) ? text.interpretation.accept : text.room.accept}
        disabled={busy || (view !== null && whyNoPlace(view) !== "")}
        onClick={() => void run(() => ifAbleToSpeak(open, () => session.api.accept(me)))}
      />
      <button
        type="button"
        class="round quiet"
        disabled={busy}
        aria-label={text.room.decline}
        title={text.room.decline}
        onClick={() => void run(() => session.api.decline(me))}
      >
        <Cross />
      </button>
    </>
  );
}

/** HandUp has the controls of a listener in the queue: lowering the hand, and the sound check. */
function HandUp({ session, open }: { session: Session; open: (sheet: Sheet) => void }): JSX.Element {
  const [busy, run] = useBusy();
  return (
    <>
      <ActionButton icon={<HandDown />} label={text.room.withdraw} class="plain" disabled={busy} onClick={() => void run(() => session.api.withdraw())} />
      <button type="button" class="round quiet" aria-label={text.mic.test} title={text.mic.test} onClick={() => open({ is: "sound-check" })}>
        <Waveform />
      </button>
    </>
  );
}

/** Ask raises the hand. */
function Ask({ session, view, open }: Parameters<typeof Dock>[0]): JSX.Element {
  const [busy, run] = useBusy();
  const reason = whyNotAsk(view, session.me);
  if (reason) return <p class="dock-closed">{reason}</p>;
  const ask = () => session.ask("", { unmuteAtTurn: !!view.rotation }); // Inside shows that rule above this button
  return <ActionButton icon={<Hand />} label={text.room.ask} disabled={busy} onClick={() => void run(() => ifAbleToSpeak(open, ask))} />;
}
