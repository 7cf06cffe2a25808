// Chrome on Android, as far as Chromium's source describes it. It follows phone.js. The autoplay policy is the same as on a desktop, so the real one
// applies. Freezing is real too, but only without a debugger: see phone_pocket_test.go.

define(navigator, "platform", "Linux armv81");

// media_session_impl.cc, OnSuspendInternal and OnResumeInternal: a call pauses files and calls no handler. Elements with a MediaStream play on.
// Its end resumes the same files. media_session_controller.cc, AddOrRemovePlayer: an element that starts meanwhile gets no audio focus, and is paused.
// aaudio_input.cc, AAudioInputStream::IsMuted: the microphone delivers zeros without an event.
let suspended; // during a call, the files that will resume
wrap(media, "play", function (play) {
  const started = play();
  if (suspended && !this.muted && (this.src || hasTrack(this))) native.pause.call(this);
  return started;
});
wrap(media, "load", function (load) {
  suspended?.delete(this);
  load();
});
phone.call = (active) => {
  const resumed = suspended ?? [];
  suspended = active ? new Set(playingFiles()) : undefined;
  for (const element of suspended ?? []) native.pause.call(element);
  for (const element of resumed) native.play.call(element).catch(() => undefined);
  silenceCapture(active);
};

// network_information.cc, ConnectionChange: a change of networks fires "change" with the new type. It need not fire "online".
define(navigator.connection, "type", "wifi");
phone.changedNetwork = () => define(navigator.connection, "type", "cellular").dispatchEvent(new Event("change"));

// audio_manager_android.cc, ReleaseInputStream: the phone leaves call mode when the last track or clone stops.
phone.onlyPlays = () => !phone.captures();

// page_scheduler_impl.cc, IsBackgrounded: a hidden page is frozen unless it is audible. output_stream.cc, PollAudioLevel: that means above -72.25 dBFS.
// Android measures the level only with the feature kEnableAudioMonitoringOnAndroid, so the profile takes the stricter case. Only files are measured,
// because the question is what keeps the page awake while the room is silent.
phone.staysAwake = async () => {
  const { context } = testEars;
  const analyser = new AnalyserNode(context, { fftSize: 8192 });
  const files = playingFiles().map((element) => ({ volume: element.volume, stream: element.captureStream() }));
  for (const { volume, stream } of files) context.createMediaStreamSource(stream).connect(new GainNode(context, { gain: volume })).connect(analyser);
  await new Promise((resolve) => setTimeout(resolve, 300)); // the analyser's window
  const samples = new Float32Array(analyser.fftSize);
  analyser.getFloatTimeDomainData(samples);
  for (const { stream } of files) stream.getTracks().forEach((track) => track.stop());
  return 10 * Math.log10(samples.reduce((sum, x) => sum + x * x, 0) / samples.length) > -72.25;
};
