// Records the connections and devices that a page opens. testOpen() lists those that are still open.
(() => {
  const resources = [];
  const record = (kind, isOpen) => resources.push({ kind, isOpen });
  const wrapConstructor = (name, isOpen) => {
    window[name] = new Proxy(window[name], {
      construct(target, args) {
        const made = new target(...args);
        record(name, () => isOpen(made));
        return made;
      },
    });
  };
  wrapConstructor("RTCPeerConnection", (peer) => peer.signalingState !== "closed");
  wrapConstructor("AudioContext", (context) => context !== window.testEars?.context && context.state !== "closed");

  window.testMicrophones = [];
  const getUserMedia = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  navigator.mediaDevices.getUserMedia = async (constraints) => {
    const stream = await getUserMedia(constraints);
    const [track] = stream.getAudioTracks();
    window.testMicrophones.push({ track, constraints });
    record("microphone", () => track.readyState === "live");
    return stream;
  };

  const { clone } = MediaStreamTrack.prototype;
  MediaStreamTrack.prototype.clone = function () {
    const track = clone.call(this);
    record("cloned track", () => track.readyState === "live");
    return track;
  };

  const fetch = window.fetch;
  window.fetch = (url, init) => {
    const response = fetch(url, init);
    if (new URL(url, location.href).pathname.endsWith("/events")) {
      let failed = false;
      response.then(({ ok }) => (failed = !ok), () => (failed = true));
      record("feed", () => !failed && !init?.signal?.aborted);
    }
    return response;
  };

  // A room listens for pagehide from connect() until close().
  const rooms = new Set();
  const { addEventListener, removeEventListener } = window;
  window.addEventListener = (type, listener, options) => {
    if (type === "pagehide") {
      rooms.add(listener);
      record("room", () => rooms.has(listener) && !options?.signal?.aborted);
    }
    addEventListener.call(window, type, listener, options);
  };
  window.removeEventListener = (type, listener, options) => {
    if (type === "pagehide") rooms.delete(listener);
    removeEventListener.call(window, type, listener, options);
  };

  window.testOpened = (kind) => resources.filter((each) => each.kind === kind).length;
  window.testOpen = () => [...resources.filter(({ isOpen }) => isOpen()).map(({ kind }) => kind), ...[...document.querySelectorAll("audio")].filter(({ paused }) => !paused).map(() => "audio")];
  return true;
})()
