// Safari 18.4 or later on an iPhone, as far as WebKit's source describes it. It follows phone.js.

define(navigator, "vendor", "Apple Computer, Inc.");
define(navigator, "platform", "iPhone");
define(navigator, "standalone", false);
for (const name of ["connection", "userAgentData"]) delete Navigator.prototype[name];
for (const name of ["MediaStreamTrackProcessor", "MediaStreamTrackGenerator", "AudioEncoder", "PushManager", "Notification"]) delete window[name];

// HTMLMediaElement.cpp, setVolume: only the hardware buttons change the volume.
Object.defineProperty(media, "volume", { get: () => 1, set() {} });

// HTMLMediaElement.cpp, deferredMediaSourceOpenCanProgress: an iPhone has only ManagedMediaSource, which opens only on an element without remote playback.
window.ManagedMediaSource = class extends MediaSource {
  addSourceBuffer(type) {
    if (!document.querySelector("audio[src^=blob]").disableRemotePlayback) throw new Error("remote playback is enabled");
    return super.addSourceBuffer(type);
  }
};
delete window.MediaSource;

// Page.cpp, updateTimerThrottlingState: a hidden page's timers are throttled even while it is audible. The step of a second is an assumption.
wrap(window, "setTimeout", (set, run, ms = 0) => set(run, document.hidden && ms > 0 ? ms + 1000 - ((performance.now() + ms) % 1000) : ms));
wrap(window, "setInterval", (set, run, ms) => {
  let ran = 0;
  return set(() => {
    const second = Math.floor(performance.now() / 1000);
    if (document.hidden && second === ran) return;
    ran = second;
    run();
  }, ms);
});

// Document.cpp, processingUserGestureForMedia. WebKit also accepts a tap in the last 5 s. The profile does not, because a test taps faster than a
// user, and would pass by accident. A file chooser's "change" is no gesture. MediaSession.cpp, callActionHandler: an action handler runs in one.
let inAction = false;
const gestures = ["click", "submit", "keydown", "mousedown", "mouseup", "pointerup", "touchend"];
const inGesture = () => inAction || (window.event?.isTrusted === true && gestures.includes(window.event.type));
wrap(phone, "act", (act, ...args) => {
  inAction = true;
  try {
    act(...args);
  } finally {
    inAction = false;
  }
});

// MediaElementSession.cpp, playbackStateChangePermitted: each element needs its own gesture, once. A muted element needs none, and neither does a
// MediaStream while the page captures or plays audio. HTMLMediaElement.cpp, updateShouldPlay: unmuting an element without permission pauses it.
const unlocked = new WeakSet();
const audible = () => playing().filter((element) => !element.muted);
function mayPlay(element) {
  if (inGesture()) unlocked.add(element);
  return unlocked.has(element) || element.muted || (!!element.srcObject && (phone.captures() || audible().some((other) => other !== element)));
}
afterSet(media, "muted", (element) => element.paused || mayPlay(element) || native.pause.call(element));

// HTMLMediaElement.cpp, mediaState, and WebPageProxy.cpp, updateThrottleState: a hidden page keeps running while an unmuted element plays, whatever
// its samples are.
phone.staysAwake = async () => audible().length > 0;

// PlatformMediaSession.cpp, beginInterruption and endInterruption: a call pauses all elements, and its end resumes them. Nothing starts during it.
// processClientWillPausePlayback: the page's own pause() during the call cancels that element's resume.
let interrupted; // during a call, the elements that will resume
wrap(media, "play", function (play) {
  if (!mayPlay(this)) return refusal("NotAllowedError");
  if (!interrupted) return play();
  interrupted.add(this);
  return refusal("AbortError");
});
wrap(media, "pause", function (pause) {
  interrupted?.delete(this);
  pause();
});
phone.call = (active) => {
  const resumed = interrupted ?? [];
  interrupted = active ? new Set(playing()) : undefined;
  for (const element of interrupted ?? []) native.pause.call(element);
  for (const element of resumed) native.play.call(element).catch(() => undefined);
  updateContexts();
  updateCapture(); // BaseAudioSharedUnit.cpp, suspend
};

// AudioContext.cpp, shouldOverrideBackgroundPlaybackRestriction: a hidden page's context is interrupted if it has an output, unless the page has set
// the session's type. BaseAudioSharedUnit.cpp, resetSampleRate: the session's rate follows a Bluetooth headset. That a context's does is an assumption.
const contexts = new Map(); // to whether it is interrupted
const withOutput = new WeakSet();
window.AudioContext = class extends native.AudioContext {
  constructor(options) {
    super({ ...(phone.bluetooth && { sampleRate: 16000 }), ...options });
    contexts.set(this, false);
    updateContexts();
  }
  get state() {
    return contexts.get(this) && super.state !== "closed" ? "interrupted" : super.state;
  }
  resume() {
    return contexts.get(this) ? Promise.resolve() : super.resume();
  }
};
wrap(AudioNode.prototype, "connect", function (connect, to, ...rest) {
  if (to instanceof AudioDestinationNode) withOutput.add(this.context);
  return connect(to, ...rest);
});
const openContexts = () => [...contexts.keys()].filter(({ state }) => state !== "closed");
function updateContexts() {
  for (const context of openContexts()) {
    const is = !!interrupted || (document.hidden && withOutput.has(context) && !["playback", "play-and-record"].includes(sessionType));
    if (is === contexts.get(context)) continue;
    contexts.set(context, is);
    (is ? context.suspend() : context.resume()).catch(() => undefined); // it rejects if the context is closed first
  }
}
document.addEventListener("visibilitychange", updateContexts);

// DOMAudioSession.cpp, setType: only the type ships, and it overrides the category at once. A type that cannot record stops the capture.
// MediaSessionManagerCocoa.mm, updateSessionState: with "auto", the phone stays in call mode after a capture for as long as audio plays.
// Any open AudioContext forces small buffers.
let sessionType = "auto";
let callMode = false;
const mayRecord = () => ["auto", "play-and-record"].includes(sessionType);
function setType(type) {
  sessionType = type;
  if (type !== "auto") callMode = mayRecord();
  if (!mayRecord()) endTracks(liveTracks());
  updateContexts();
}
define(navigator, "audioSession", Object.defineProperty(new EventTarget(), "type", { get: () => sessionType, set: setType }));
phone.onlyPlays = () => !phone.captures() && !callMode && openContexts().length === 0;

function endTracks(tracks) {
  for (const track of tracks) track.stop();
  for (const track of tracks) track.dispatchEvent(new Event("ended"));
}

// Document.cpp, updateCaptureAccordingToMutedState: the page has one mute state for all its microphone tracks and their clones.
let pageMuted = false;
function updateCapture() {
  const muted = pageMuted || !!interrupted;
  silenceCapture(muted);
  const changed = liveTracks().filter((track) => track.muted !== muted);
  for (const track of changed) define(track, "muted", muted);
  for (const track of changed) track.dispatchEvent(new Event(muted ? "mute" : "unmute"));
}
const nextTask = () => new Promise((resolve) => setTimeout(resolve));

// MediaSession.cpp, updateCaptureState: false really mutes the capture, and true needs a gesture on a visible page.
MediaSession.prototype.setMicrophoneActive = async (active) => {
  if (active && (document.hidden || !inGesture())) return refusal("InvalidStateError");
  if (!phone.captures()) return;
  await nextTask();
  pageMuted = !active;
  updateCapture();
};

// WebPageProxy.cpp, microphoneMuteStatusChanged, and Document.cpp, processCaptureStateDidChange: AirPods mute the capture, and the handler is only notified.
phone.muteByHeadset = () => {
  pageMuted = true;
  if (actions.get("togglemicrophone")) phone.act("togglemicrophone", { isActivating: false });
  updateCapture();
};

// MediaTrackSupportedConstraints.idl: these constraints do not exist. Chromium would apply its filters by default, so they are turned off.
const unknown = { noiseSuppression: false, autoGainControl: false, channelCount: 1 };
const known = (all) => Object.fromEntries(Object.entries(all).filter(([name]) => !(name in unknown)));
wrap(MediaDevices.prototype, "getSupportedConstraints", (get) => known(get()));
wrap(MediaStreamTrack.prototype, "getSettings", (get) => known(get()));

// MediaDevices.cpp, getUserMedia: the session's type must allow recording. UserMediaCaptureManagerProxy.cpp, createMicrophoneSource: opening another
// device ends the open one before the promise resolves. WebPageProxy.cpp, willStartCapture: a new capture unmutes the page.
wrap(MediaDevices.prototype, "getUserMedia", async (capture, { audio }) => {
  if (!mayRecord()) return refusal("InvalidStateError");
  const stream = await capture({ audio: { ...audio, ...unknown } });
  const { device } = captured.get(stream.getAudioTracks()[0]);
  endTracks(liveTracks().filter((track) => captured.get(track).device !== device));
  callMode = true;
  pageMuted = false;
  updateCapture();
  await nextTask();
  return stream;
});
