// The browser's speech recognition, restricted to this device. No other file may use that API.

type Availability = "unavailable" | "downloadable" | "downloading" | "available";

interface Recognition extends EventTarget {
  start(track: MediaStreamTrack): void;
  abort(): void;
}

interface RecognitionClass {
  new (): Recognition;
  prototype: Recognition;
  available(options: { langs: string[]; processLocally: true }): Promise<Availability>;
  install(options: { langs: string[]; processLocally: true }): Promise<boolean>;
}

/** local returns the API only if it has processLocally. A browser without that ignores the track too, and sends the microphone to its vendor. */
function local(): RecognitionClass | undefined {
  const api = (globalThis as { SpeechRecognition?: RecognitionClass }).SpeechRecognition;
  return api && "processLocally" in api.prototype && typeof api.available === "function" ? api : undefined;
}

/** Model is a language as the browser names it, and whether it is on this device. */
export interface Model {
  lang: string;
  installed: boolean;
}

/** findModel returns the browser's model for a language, if it has or can download one. Chrome names its models by region, and Mandarin cmn. */
export async function findModel(tag: string): Promise<Model | undefined> {
  try {
    const { language, script, region } = new Intl.Locale(tag).maximize();
    const usual = new Intl.Locale(language).maximize().region;
    const names = language === "zh" ? [script === "Hant" ? "cmn-Hant-TW" : "cmn-Hans-CN"] : [`${language}-${region}`, `${language}-${usual}`];
    for (const lang of new Set([...names, tag])) {
      const status = (await local()?.available({ langs: [lang], processLocally: true })) ?? "unavailable";
      if (status !== "unavailable") return { lang, installed: status === "available" };
    }
  } catch {
    // The browser refuses the tag or the page.
  }
  return undefined;
}

/** installModel downloads a model, and resolves to whether that worked. It needs a user gesture, and may never settle. */
export async function installModel(lang: string): Promise<boolean> {
  return (
    (await local()
      ?.install({ langs: [lang], processLocally: true })
      .catch(() => false)) ?? false
  );
}

export interface SpeechEvents {
  started: () => void;
  heard: (transcript: string, final: boolean) => void;
  /** ended is the last call. error is "" if the browser has just ended the recognition, as it does after a silence. */
  ended: (error: string) => void;
}

/** recognize recognizes the speech in a track until it ends by itself, or the returned function is called. */
export function recognize(track: MediaStreamTrack, lang: string, events: SpeechEvents): () => void {
  const Recognition = local()!;
  const recognition = Object.assign(new Recognition(), { processLocally: true, lang, continuous: true, interimResults: true, unspokenPunctuation: true });
  let stopped = false;
  const stop = () => {
    stopped = true;
    recognition.abort();
  };
  const end = (error: string) => {
    if (stopped) return;
    stop();
    events.ended(error === "no-speech" ? "" : error);
  };
  // Chromium ignores abort while it looks for the model, and starts afterwards.
  recognition.addEventListener("start", () => (stopped ? recognition.abort() : events.started()));
  recognition.addEventListener("error", (event) => end((event as Event & { error: string }).error)); // no end event may follow
  recognition.addEventListener("end", () => end(""));
  recognition.addEventListener("result", (event) => {
    if (stopped) return;
    const { results, resultIndex } = event as Event & { results: SpeechRecognitionResultList; resultIndex: number };
    let interim = "";
    for (const result of Array.from(results).slice(resultIndex)) {
      if (result.isFinal) events.heard(result[0]?.transcript ?? "", true);
      else interim += result[0]?.transcript ?? "";
    }
    if (interim !== "") events.heard(interim, false);
  });
  try {
    recognition.start(track);
  } catch (error) {
    queueMicrotask(() => end((error as Error).name));
  }
  return stop;
}
