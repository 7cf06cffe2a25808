import type { JSX } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { Caption, CaptionState } from "../../client/core/captions.ts";
import { captionLanguages, languageName, noCaptions, recognized, startsTurn, uncaptioned } from "../../client/core/captions.ts";
import { sameLanguage } from "../../client/core/language.ts";
import type { View } from "../../client/core/view.ts";
import type { Session } from "../../client/room/session.ts";
import "../../style/captions.css";
import { offeredName } from "../../text/language-name.ts";
import { list, percent, text } from "../../text/text.ts";
import { CheckField } from "../shared/check-field.tsx";
import { Options } from "../shared/options.tsx";
import { changeCaptionSettings, captionSettings, readerLanguages, sizes } from "./caption-settings.ts";
import { Dialog } from "../shared/dialog.tsx";
import { useApp, useNow, useStore } from "../shared/hooks.ts";
import { Cross, Sliders } from "../shared/icons.tsx";
import { Subtitles } from "../shared/menu-icons.tsx";
import { OwnCaptions } from "./own-captions-entry.tsx";
import { useReading } from "./use-reading.ts";

/** The history follows new lines while it is scrolled to within this many pixels of its end. */
const followPx = 24;
/** Lines that ended this recently count as new. The margin covers a captioner's delay and the error of the page's clock. */
const recentMs = 5_000;
/** A screen reader receives a line in its own language if its translation has not arrived after this time. */
const translationMs = 10_000;

/** CaptionsButton turns captions on and off. */
export function CaptionsButton(): JSX.Element {
  const { on } = useStore(captionSettings);
  return (
    <button
      type="button"
      class="round quiet captions-button"
      aria-label={text.captions.title}
      title={text.captions.title}
      aria-pressed={on}
      onClick={() => changeCaptionSettings({ on: !on })}
    >
      <Subtitles />
    </button>
  );
}

/** CaptionsPanel shows the captions while they are on. */
export function CaptionsPanel(props: { session: Session; view: View }): JSX.Element | null {
  return useStore(captionSettings).on ? <Panel {...props} /> : null;
}

function Panel({ session, view }: { session: Session; view: View }): JSX.Element {
  const { language, size, announce } = useStore(captionSettings);
  const [received, setReceived] = useState<CaptionState>({ ...noCaptions, status: "connecting" });
  const [attempt, setAttempt] = useState(0);
  const [configuring, setConfiguring] = useState(false);
  useEffect(() => session.captions(setReceived, { languages: [language, ...readerLanguages()] }), [session, language, attempt]);
  const offered = captionLanguages(view);
  const [state, download] = useReading(received, offered, language);
  const choose = (tag: string) => {
    if (tag === state.extra) download();
    changeCaptionSettings({ language: tag });
  };
  const missing = uncaptioned(view);
  const translating = state.lines.some((line) => line.original);
  const awaitsTranslation = (state.language === state.extra || view.captions?.translations?.includes(state.language)) && state.problem !== "translation";
  const hide = () => {
    document.querySelector<HTMLElement>(".captions-button")?.focus({ preventScroll: true });
    changeCaptionSettings({ on: false });
  };
  return (
    <section class="captions" aria-label={text.captions.title} style={{ "--size": size }}>
      <div class="captions-head">
        <LanguageSelect languages={state.extra ? [...offered, state.extra] : offered} current={state.language} choose={choose} />
        {translating ? <Translated /> : state.lines.at(-1)?.machine && <Machine />}
        <button
          type="button"
          class="round quiet"
          aria-label={text.captions.settings}
          title={text.captions.settings}
          aria-haspopup="dialog"
          onClick={() => setConfiguring(true)}
        >
          <Sliders />
        </button>
        <button type="button" class="round quiet" aria-label={text.captions.hide} title={text.captions.hide} onClick={hide}>
          <Cross />
        </button>
      </div>
      <History key={state.language} state={state} translating={translating} />
      {missing.length > 0 && <p class="captions-note">{text.captions.uncaptioned({ names: list(missing) })}</p>}
      {state.download === "running" && <p class="captions-note">{text.captions.preparingTranslation}</p>}
      {state.download === "offered" && (
        <p class="captions-note">
          <button type="button" class="link" onClick={download}>
            {text.captions.translateHere({ language: offeredName(state.extra) })}
          </button>
        </p>
      )}
      <div class="captions-status" role="status">
        {state.status === "reconnecting" && text.captions.reconnecting}
        {state.status === "live" && state.problem && text.captions.problems[state.problem]}
        {state.status === "failed" && (
          <>
            {text.captions.failed}
            <button type="button" class="link" onClick={() => setAttempt(attempt + 1)}>
              {text.captions.retry}
            </button>
          </>
        )}
      </div>
      {announce && <Announcer key={state.language} lines={state.lines} awaited={awaitsTranslation ? state.language : ""} />}
      {configuring && <Settings session={session} view={view} translating={translating} close={() => setConfiguring(false)} />}
    </section>
  );
}

function LanguageSelect({ languages, current, choose }: { languages: readonly string[]; current: string; choose: (tag: string) => void }): JSX.Element {
  if (languages.length < 2) return <span class="captions-language">{text.captions.title}</span>;
  return (
    <span class="captions-language language">
      <select aria-label={text.captions.language} value={current} onChange={(event) => choose(event.currentTarget.value)}>
        {languages.map((tag) => (
          <option key={tag} value={tag} lang={tag === "und" ? undefined : tag}>
            {tag === "und" ? text.captions.unspecified : languageName(tag)}
          </option>
        ))}
      </select>
    </span>
  );
}

function Machine(): JSX.Element {
  return (
    <bdi class="captions-machine" title={text.captions.machineLead}>
      {text.captions.machine}
    </bdi>
  );
}

function Translated(): JSX.Element {
  return (
    <bdi class="captions-machine captions-translated" title={text.captions.translatedLead}>
      {text.captions.translated}
    </bdi>
  );
}

/** firstVisible returns the index of the first line of which more than an edge is in view. */
function firstVisible(log: HTMLElement): number {
  const top = log.getBoundingClientRect().top + followPx / 2;
  return [...log.children].findIndex((line) => line.getBoundingClientRect().bottom > top);
}

/** History lists the lines. It follows the newest line, unless the user has scrolled back. */
function History({ state: { lines, status, problem }, translating }: { state: CaptionState; translating: boolean }): JSX.Element {
  const element = useRef<HTMLDivElement>(null);
  const [following, setFollowing] = useState(true);
  const lastTop = useRef(0);
  const [first, setFirst] = useState(0);
  const { size, original } = useStore(captionSettings);
  useLayoutEffect(() => {
    const log = element.current;
    if (!log || !following) return;
    const toEnd = () => {
      log.scrollTop = log.scrollHeight;
      lastTop.current = log.scrollTop;
      setFirst(firstVisible(log));
    };
    toEnd();
    const observer = new ResizeObserver(toEnd);
    observer.observe(log);
    return () => observer.disconnect();
  }, [lines, size, original, following]);
  // Only scrolling up stops the following. A scroll event can also arrive after new text has moved the end away.
  const scrolled = (log: HTMLElement) => {
    const { scrollTop, scrollHeight, clientHeight } = log;
    setFirst(firstVisible(log));
    if (scrollHeight - scrollTop - clientHeight <= followPx) setFollowing(true);
    else if (scrollTop < lastTop.current) setFollowing(false);
    lastTop.current = scrollTop;
  };
  const resume = () => {
    element.current?.focus({ preventScroll: true });
    setFollowing(true);
  };
  const mixed = lines.some(recognized) && !lines.every(recognized);
  return (
    <>
      <div class="captions-speaker">
        <bdi aria-hidden="true" translate={false}>
          {lines[first]?.name}
        </bdi>
        {translating && (
          <button type="button" class="link" aria-pressed={original} onClick={() => changeCaptionSettings({ original: !original })}>
            {text.captions.original}
          </button>
        )}
      </div>
      <div class="captions-history">
        {/* Partial lines change several times a second, so this is not a live region. See Announcer. */}
        <div
          ref={element}
          class="captions-log"
          role="log"
          aria-live="off"
          aria-label={text.captions.title}
          tabIndex={0}
          onScroll={(event) => scrolled(event.currentTarget)}
        >
          {lines.length === 0 && status !== "failed" && problem !== "recognizer" && (
            <p class="soft">{status === "connecting" ? text.captions.loading : text.captions.empty}</p>
          )}
          {lines.map((line, i) => (
            <p key={line.id} class={line.final ? "caption" : "caption partial"} dir={line.dir}>
              {startsTurn(lines, i) && line.name !== "" && (
                <span class="caption-name">
                  <bdi translate={false}>{line.name}</bdi>:
                </span>
              )}{" "}
              {startsTurn(lines, i) && mixed && recognized(line) && <Machine />}{" "}
              <span class="caption-text" lang={line.lang}>
                {line.text}
              </span>
              {original && line.original && (
                <span class="caption-original" lang={line.original.lang} dir={line.original.dir}>
                  {line.original.text}
                </span>
              )}
            </p>
          ))}
        </div>
        {!following && (
          <button type="button" class="plain captions-latest" onClick={resume}>
            {text.captions.latest}
          </button>
        )}
      </div>
    </>
  );
}

/**
 * Announcer passes each line to screen readers once, when it becomes final. It skips the history, which may arrive after it mounts.
 * If a language is awaited, it waits for the translation into that language.
 */
function Announcer({ lines, awaited }: { lines: readonly Caption[]; awaited: string }): JSX.Element {
  const [since] = useState(useApp().clock.now - recentMs);
  const now = useNow(translationMs / 5);
  const announced = useRef(new Set<string>()); // a line that has been announced stays, even if translation resumes
  const ready = ({ id, lang, end }: Caption) => announced.current.has(id) || !awaited || sameLanguage(lang, awaited) || now - Date.parse(end) > translationMs;
  announced.current = new Set(lines.filter((line) => line.final && Date.parse(line.end) >= since && ready(line)).map(({ id }) => id));
  return (
    <div class="hidden captions-announced" aria-live="polite" aria-relevant="additions">
      {lines.map(
        (line, i) =>
          announced.current.has(line.id) && (
            <p key={line.id} lang={line.lang}>
              {startsTurn(lines, i) && line.name !== "" && <span translate={false}>{line.name}: </span>}
              {line.text}
            </p>
          ),
      )}
    </div>
  );
}

function Settings({ session, view, translating, close }: { session: Session; view: View; translating: boolean; close: () => void }): JSX.Element {
  const { size, announce, original } = useStore(captionSettings);
  return (
    <Dialog title={text.captions.settings} close={close}>
      <label class="field">
        {text.captions.size}
        <select value={size} onChange={(event) => changeCaptionSettings({ size: Number(event.currentTarget.value) })}>
          <Options values={sizes} label={percent} />
        </select>
      </label>
      {translating && (
        <CheckField
          kind="switch"
          label={text.captions.original}
          lead={text.captions.translatedLead}
          checked={original}
          change={(on) => changeCaptionSettings({ original: on })}
        />
      )}
      <CheckField
        kind="switch"
        label={text.captions.announce}
        lead={text.captions.announceLead}
        checked={announce}
        change={(on) => changeCaptionSettings({ announce: on })}
      />
      <OwnCaptions session={session} view={view} part="Switch" />
    </Dialog>
  );
}
