/** TrackLevels measures received tracks before any volume applies. WebRTC's statistics do not, in Chromium. */
export class TrackLevels {
  #context: AudioContext | undefined;
  #analysers = new WeakMap<MediaStreamTrack, AnalyserNode>();

  /** of returns the root mean square of a track's latest samples. It is 0 while the browser lets no AudioContext run. */
  of(track: MediaStreamTrack): number {
    const context = (this.#context ??= new AudioContext());
    let analyser = this.#analysers.get(track);
    if (!analyser) {
      this.#analysers.set(track, (analyser = context.createAnalyser()));
      context.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    }
    const samples = new Float32Array(analyser.fftSize);
    analyser.getFloatTimeDomainData(samples);
    return Math.hypot(...samples) / Math.sqrt(samples.length);
  }

  /** release closes the AudioContext until the next measurement. */
  release(): void {
    if (!this.#context) return;
    void this.#context.close();
    this.#context = undefined;
    this.#analysers = new WeakMap();
  }
}
