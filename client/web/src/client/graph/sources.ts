// What a host can play: a local file or a browser tab.
import { isFirefox } from "../media/platform.ts";

/** PlayError names why audio cannot be played. */
export class PlayError extends Error {
  readonly reason: "empty" | "format" | "damaged" | "fileSilent" | "notTab" | "tabSilent" | "tabRefused" | "stopped" | "offline";

  constructor(reason: PlayError["reason"]) {
    super(reason);
    this.reason = reason;
  }
}

export interface Source {
  /** name is the file's name, or "" for a tab. */
  name: string;
  /** audible reports whether the user hears the source even without the graph. */
  audible: boolean;
  /** connect returns the source's node. ended is called when it has no more audio. */
  connect(context: AudioContext, ended: (error?: PlayError) => void): AudioNode;
  /** isPaused also reports a pause by the system, for example when headphones are unplugged. */
  isPaused(): boolean;
  setPaused(paused: boolean): void;
  close(): void;
}

/** The non-standard ways in which browsers report that a video has no sound. */
type Probed = HTMLAudioElement & { mozHasAudio?: boolean; webkitAudioDecodedByteCount?: number };

/**
 * openFile returns a paused source. A media element streams the file from disk, so its length does not matter. element should have been
 * unlocked during a tap. Otherwise Safari leaves the source paused until the user presses Play.
 */
export async function openFile(file: File, element = document.createElement("audio")): Promise<Source> {
  if (file.size === 0) throw new PlayError("empty");
  const url = URL.createObjectURL(file);
  // Phones pause a video element while the page is hidden, but Firefox reports a missing audio track only on one.
  const audio: Probed = isFirefox() && file.type.startsWith("video/") ? document.createElement("video") : element;
  Object.assign(audio, { preload: "auto", playsInline: true, src: url });
  const close = () => {
    audio.onerror = audio.onended = null;
    audio.removeAttribute("src");
    audio.load();
    URL.revokeObjectURL(url);
  };
  const failure = await new Promise<PlayError["reason"] | false>((resolve) => {
    audio.oncanplay = () => resolve((audio.mozHasAudio === false || audio.webkitAudioDecodedByteCount === 0) && "fileSilent");
    audio.onerror = () => resolve("format");
    audio.load();
  });
  if (failure) {
    close();
    throw new PlayError(failure);
  }
  let report: (error?: PlayError) => void;
  const refused = ({ name }: Error) => name !== "AbortError" && name !== "NotAllowedError" && report(new PlayError("stopped")); // a pause aborts a pending play
  return {
    name: file.name,
    audible: false,
    connect(context, ended) {
      report = ended;
      audio.onended = () => ended();
      audio.onerror = () => ended(new PlayError("damaged"));
      return context.createMediaElementSource(audio);
    },
    isPaused: () => audio.paused && !audio.ended,
    setPaused: (paused) => (paused ? audio.pause() : void audio.play().catch(refused)),
    close,
  };
}

/** sharesTabs reports whether the browser can capture a tab's audio. */
export function sharesTabs(): boolean {
  const devices = navigator.mediaDevices as MediaDevices | undefined;
  return !!devices?.getDisplayMedia && "suppressLocalAudioPlayback" in devices.getSupportedConstraints();
}

/** openTab asks the user for a tab, and returns a paused source, or undefined if the user cancels. */
export async function openTab(): Promise<Source | undefined> {
  const audio = { suppressLocalAudioPlayback: true, echoCancellation: false, noiseSuppression: false, autoGainControl: false, channelCount: 2 };
  // Browsers share no audio without video. The audio of this tab, a window or the system would send the room back to itself.
  const options = { audio, video: { displaySurface: "browser" }, selfBrowserSurface: "exclude", systemAudio: "exclude", monitorTypeSurfaces: "exclude" };
  const stream = await navigator.mediaDevices.getDisplayMedia(options).catch(({ name, message }: Error) => {
    if (name !== "NotAllowedError" || /system|policy/i.test(message)) throw new PlayError("tabRefused");
  });
  if (!stream) return undefined;
  const [video] = stream.getVideoTracks();
  const [track] = stream.getAudioTracks();
  const isTab = video?.getSettings().displaySurface === "browser";
  video?.stop();
  if (!isTab || !track) {
    track?.stop();
    throw new PlayError(isTab ? "tabSilent" : "notTab");
  }
  track.enabled = false;
  return {
    name: "",
    audible: !(track.getSettings() as { suppressLocalAudioPlayback?: boolean }).suppressLocalAudioPlayback,
    connect(context, ended) {
      if (track.readyState !== "live") throw new PlayError("stopped");
      track.onended = () => ended();
      return context.createMediaStreamSource(new MediaStream([track]));
    },
    isPaused: () => !track.enabled,
    setPaused: (paused) => void (track.enabled = !paused),
    close: () => track.stop(),
  };
}
