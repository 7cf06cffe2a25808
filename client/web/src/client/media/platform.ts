// The differences between browsers. No other file names an engine or a system. A feature test decides where one works.

/** isApple reports whether the browser uses Apple's WebKit, as all browsers on an iPhone do. */
export function isApple(): boolean {
  return navigator.vendor === "Apple Computer, Inc.";
}

/** isAndroid reports whether the system is Android. Chrome identifies a tablet as a Linux desktop. */
export function isAndroid(): boolean {
  const { userAgent, maxTouchPoints } = navigator;
  return /Android/.test(userAgent) || (/X11; Linux/.test(userAgent) && maxTouchPoints > 1 && "contacts" in navigator);
}

/** isFirefox reports whether the browser uses Gecko. */
export function isFirefox(): boolean {
  return /Gecko\//.test(navigator.userAgent);
}

/** isMobile reports whether the device is a phone or a tablet. An iPad identifies itself as a Mac. */
export function isMobile(): boolean {
  const { userAgent, maxTouchPoints } = navigator;
  return isAndroid() || /Mobile/.test(userAgent) || (/Mac/.test(userAgent) && maxTouchPoints > 1);
}

/** standalone is defined only by Apple's engine. It is true for a page on the Home Screen. */
const standalone = () => (navigator as { standalone?: boolean }).standalone;

/** inIOSTab reports whether the page runs in a browser tab on an iPhone or iPad, and not as an installed app. */
export function inIOSTab(): boolean {
  return standalone() === false && navigator.maxTouchPoints > 0;
}

/** inWebView reports whether the page runs inside another app, which decides about the microphone and has no site settings. */
export function inWebView(agent = navigator.userAgent): boolean {
  const named = /; wv\)|FBA[NV]|Instagram|\bLine\/|LinkedInApp|MicroMessenger|musical_ly|Snapchat|TikTok|Twitter/.test(agent);
  return named || (/iPhone|iPad/.test(agent) && !agent.includes("Safari/") && !standalone()); // a page on the Home Screen does not name Safari either
}

/** hasWebRTC reports whether the browser supports WebRTC. Lockdown Mode on iPhones and Tor Browser disable it. */
export function hasWebRTC(): boolean {
  return "RTCPeerConnection" in globalThis;
}

/** canPlay reports whether an audio element may be able to play a MIME type. */
export function canPlay(type: string): boolean {
  return document.createElement("audio").canPlayType(type) !== "";
}

/** playsFiles reports whether the browser plays Ogg Opus. */
export function playsFiles(): boolean {
  return canPlay('audio/ogg; codecs="opus"');
}

/** playsLive reports whether the browser can play a live room in any way. */
export function playsLive(): boolean {
  return hasWebRTC() || playsFiles();
}

/** setsVolume reports whether a page can change the volume of its audio. On iPhones and iPads, only the hardware buttons can. */
export function setsVolume(): boolean {
  const audio = Object.assign(document.createElement("audio"), { volume: 0.5 });
  return audio.volume === 0.5 && !(CSS.supports("selector(:volume-locked)") && audio.matches(":volume-locked"));
}

/** choosesOutput reports whether a page can select the output device. On an iPhone, doing so without a tap distorts the audio. */
export function choosesOutput(): boolean {
  return "setSinkId" in HTMLMediaElement.prototype && !(isApple() && isMobile());
}

/** suppressesNoise reports whether the browser has a noise filter that a page can switch. Safari's is part of its echo canceller. */
export function suppressesNoise(): boolean {
  return navigator.mediaDevices?.getSupportedConstraints().noiseSuppression === true;
}

/** keepsSentAudio reports whether the browser can keep speech from an outage for the recording. */
export function keepsSentAudio(): boolean {
  return "MediaStreamTrackProcessor" in globalThis && "AudioEncoder" in globalThis;
}
