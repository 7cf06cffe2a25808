// The chips of the features that most rooms do not use. They load on demand.
import type { JSX } from "preact";
import { useEffect } from "preact/hooks";
import { languageName } from "../../client/core/captions.ts";
import { interprets } from "../../client/core/interpretation.ts";
import { matchLanguage } from "../../client/core/language.ts";
import { moderates, onStage } from "../../client/core/view.ts";
import { offeredName } from "../../text/language-name.ts";
import { count, list, text } from "../../text/text.ts";
import { useApp, useStore } from "../shared/hooks.ts";
import { icon } from "../shared/icons.tsx";
import { Bars, Globe, Shield, Subtitles } from "../shared/menu-icons.tsx";
import { QuestionsChip } from "../questions/entry.tsx";
import { voiceReceivers } from "./bots.tsx";
import { isRecorded } from "./consent.ts";
import { recordingTitle } from "./recording.tsx";
import type { StatusProps } from "./sheets.ts";
import { Chip } from "./status.tsx";

export { Turn } from "./turns.tsx";
export { Consent, Unsent } from "./recording.tsx";

const Robot = icon(
  "M6 8.5h12a1.5 1.5 0 0 1 1.5 1.5v8a1.5 1.5 0 0 1-1.5 1.5H6A1.5 1.5 0 0 1 4.5 18v-8A1.5 1.5 0 0 1 6 8.5Z",
  "M12 4.5v4",
  "M9 13v1.5",
  "M15 13v1.5",
);

export function Chips(props: StatusProps): JSX.Element {
  return (
    <>
      <RecordingChip {...props} />
      {props.view.raid && <Chip kind="raid" icon={<Shield />} label={text.moderation.raidChip} onClick={() => props.open({ is: "raid" })} />}
      <QuestionsChip {...props} />
      <PollChip {...props} />
      {props.view.interpretation && <LanguageChip {...props} />}
      {moderates(props.session.role) && <CaptionProblemChip {...props} />}
      <RecognizerChip {...props} />
      <BotsChip {...props} />
    </>
  );
}

/** PollChip lets a host start a poll while none is shown. */
function PollChip({ session, view, open }: StatusProps): JSX.Element | null {
  if (view.state !== "live" || view.poll || !moderates(session.role)) return null;
  return <Chip kind="poll" icon={<Bars />} label={text.polls.poll} detail={text.polls.start} onClick={() => open({ is: "poll" })} />;
}

/** RecordingChip remains after the recording has stopped, for users who may want to remove their voice. */
function RecordingChip({ session, view, open }: StatusProps): JSX.Element | null {
  const on = view.recording?.on === true;
  const live = view.state === "live";
  if (!on && !(live && isRecorded(view, session.me))) return null;
  const dot = <span class="dot" aria-hidden="true" />;
  return (
    <Chip kind={on && live ? "rec on" : "rec"} icon={dot} label={text.recording.chip} detail={recordingTitle(view)} onClick={() => open({ is: "recording" })} />
  );
}

/** LanguageChip names the audio language. It offers a channel in words if the browser prefers its language to the room's. */
function LanguageChip({ session, view, open }: StatusProps): JSX.Element {
  const channel = useStore(session.shown, () => session.channel);
  const channels = view.interpretation?.languages ?? [];
  const best = navigator.languages.map((tag) => matchLanguage([view.language ?? "", ...channels], tag)).find(Boolean) ?? "";
  const offer = channels.includes(best) && !interprets(view, session.me) && text.interpretation.offer({ language: offeredName(best) });
  const label = channel ? languageName(channel) : offer || text.interpretation.original;
  return <Chip kind="audio-language" icon={<Globe />} label={label} detail={text.interpretation.audio} onClick={() => open({ is: "language" })} />;
}

function RecognizerChip(props: StatusProps): JSX.Element | null {
  const on = props.view.captions?.recognizer === true;
  useDisclosure(props, on ? text.captions.automaticLead : "", on);
  return on ? (
    <Chip
      kind="recognizer"
      icon={<Subtitles />}
      label={text.captions.machine}
      detail={text.captions.automatic}
      onClick={() => props.open({ is: "recognizer" })}
    />
  ) : null;
}

/** CaptionProblemChip notifies hosts and co-hosts that the recognizer or the translation server fails. Their sheet has the details. */
function CaptionProblemChip(props: StatusProps): JSX.Element | null {
  const { recognizerProblem, failingTranslations } = props.view.captions ?? {};
  const label = recognizerProblem ? text.captions.recognizerChip : failingTranslations ? text.captions.translationChip : "";
  useDisclosure(props, label, label);
  return label ? <Chip kind="caption-problem" icon={<Subtitles />} label={label} onClick={() => props.open({ is: "captions" })} /> : null;
}

function BotsChip(props: StatusProps): JSX.Element | null {
  const bots = voiceReceivers(props.view);
  const names = list(bots.map(({ name }) => name));
  const notice = names && `${text.bots.notice({ n: bots.length })} ${names}`;
  useDisclosure(props, notice, names);
  if (bots.length === 0) return null;
  const label = bots.length === 1 ? text.bots.tag : `${text.bots.tag} ×${count(bots.length)}`;
  return <Chip kind="bots" icon={<Robot />} label={label} detail={notice} onClick={() => props.open({ is: "bots" })} />;
}

/** useDisclosure says where the speakers' voices go, whenever subject changes. Users on stage also get a note, which a chip is too quiet for. */
function useDisclosure({ session }: StatusProps, notice: string, subject: unknown): void {
  const app = useApp();
  const speaks = onStage(session.role);
  useEffect(() => {
    if (notice !== "") app[speaks ? "note" : "say"](notice);
  }, [subject, speaks]);
}
