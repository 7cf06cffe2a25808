// The part that both phone profiles share. It runs in one function with phone_iphone.js or phone_android.js, before the page's own scripts.
// Tests cause the system's events through testPhone. No function here gives the page a user gesture that the platform would not.

const phone = (window.testPhone = {});
const media = HTMLMediaElement.prototype;
const native = { play: media.play, pause: media.pause, AudioContext, capture: MediaDevices.prototype.getUserMedia };
const refusal = (name) => Promise.reject(new DOMException("refused by the phone profile", name));

/** wrap replaces a method. The replacement gets the original, which is bound to the same object, and then the arguments. */
function wrap(owner, name, replacement) {
  const original = owner[name];
  owner[name] = function (...args) {
    return replacement.call(this, original.bind(this), ...args);
  };
}

/** afterSet calls a function with the object whenever the page has set a property. */
function afterSet(owner, name, changed) {
  const { get, set } = Object.getOwnPropertyDescriptor(owner, name);
  Object.defineProperty(owner, name, {
    get,
    set(value) {
      set.call(this, value);
      changed(this);
    },
  });
}

const define = (owner, name, value) => Object.defineProperty(owner, name, { value, configurable: true });

// The test's own analysers are not subject to the profile.
let ears;
Object.defineProperty(window, "testEars", { get: () => (ears ??= { context: new native.AudioContext(), analysers: new Map() }) });

// Neither phone can share a screen, or choose an element's output device.
delete MediaDevices.prototype.getDisplayMedia;
delete media.setSinkId;
delete media.sinkId;
define(navigator, "maxTouchPoints", 5);

/** elements has every element that the page has tried to play, also those outside the document. */
const elements = new Set();
wrap(media, "play", function (play) {
  elements.add(this);
  return play();
});
const hasTrack = (element) => (element.srcObject ? element.srcObject.active : element.readyState > 0);
const playing = () => [...elements].filter((element) => !element.paused && hasTrack(element));
const playingFiles = () => playing().filter((element) => !element.srcObject && !element.muted);

// Unplugging headphones pauses files, but no element with a MediaStream, and calls no action handler.
// WebKit: MediaElementSession::shouldOverridePauseDuringRouteChange. Chromium: MediaSessionImpl::OnSuspendInternal leaves out one-shot players.
phone.unplug = () => playingFiles().forEach((element) => native.pause.call(element));

/** actions has the handlers of the lock screen's controls. */
const actions = new Map();
wrap(MediaSession.prototype, "setActionHandler", (set, name, handler) => (set(name, handler), void actions.set(name, handler)));
phone.act = (action, details) => actions.get(action)({ action, ...details });

// A test can find the open connections, and can keep new ones from connecting, as a network without UDP does.
const peers = new Set();
wrap(RTCPeerConnection.prototype, "setRemoteDescription", function (set, { type, sdp }) {
  peers.add(this);
  return set({ type, sdp: phone.blocksWebRTC ? sdp.replace(/^a=candidate:.*\r\n/gm, "") : sdp });
});
phone.ports = async () => {
  const reports = await Promise.all([...peers].filter((peer) => peer.connectionState !== "closed").map((peer) => peer.getStats()));
  return reports.flatMap((report) => [...report.values()].filter((s) => s.type === "local-candidate" && s.protocol === "udp").map((s) => s.port));
};

// The HTTP stream stops without "error", "stalled" or "ended". This is from a report about iPads, and not from a browser's source.
phone.stallStream = () => {
  const element = playingFiles().find(({ src }) => src.includes("listen.opus"));
  element.playbackRate = 0; // until its next source
};

/** captured has the microphones' tracks and their clones, each with its device and with the value that the page gave to enabled. */
const captured = new Map();
const liveTracks = () => [...captured.keys()].filter((track) => track.readyState === "live");
const enabled = Object.getOwnPropertyDescriptor(MediaStreamTrack.prototype, "enabled");
let silenced = false;

/** silenceCapture makes all microphone tracks deliver zeros, or their audio again. */
function silenceCapture(is) {
  silenced = is;
  for (const [track, state] of captured) enabled.set.call(track, state.enabled && !is);
}

function register(track, state) {
  captured.set(track, state);
  const set = (value) => ((state.enabled = value), silenceCapture(silenced));
  Object.defineProperty(track, "enabled", { get: () => state.enabled, set });
  silenceCapture(silenced);
  return track;
}

wrap(MediaStreamTrack.prototype, "clone", function (clone) {
  return captured.has(this) ? register(clone(), { ...captured.get(this) }) : clone();
});

// Chromium's fake microphones all play one file. The last one stands for a headset, and picks up other tones, so that a test can hear which is open.
const headsetLabel = "Fake Audio Input 2";
function headsetTrack(device) {
  const { context } = testEars;
  const destination = new MediaStreamAudioDestinationNode(context, { channelCount: 1 });
  const gain = new GainNode(context, { gain: 0.12 });
  for (const frequency of headsetVoice) {
    const tone = new OscillatorNode(context, { frequency });
    tone.connect(gain).connect(destination);
    tone.start();
  }
  const settings = device.getSettings();
  device.stop();
  return Object.assign(define(destination.stream.getAudioTracks()[0], "label", device.label), { getSettings: () => settings });
}

MediaDevices.prototype.getUserMedia = async function (constraints) {
  const [track] = (await native.capture.call(this, constraints)).getAudioTracks();
  return new MediaStream([register(track.label === headsetLabel ? headsetTrack(track) : track, { device: track.label, enabled: true })]);
};

// A headset with a microphone is removed: playback pauses, and then the capture ends.
phone.removeHeadset = () => {
  phone.unplug();
  setTimeout(() => liveTracks().forEach((track) => (track.stop(), track.dispatchEvent(new Event("ended")))), 100);
};

phone.captures = () => liveTracks().length > 0;
phone.playsNothing = () => playing().length === 0;
