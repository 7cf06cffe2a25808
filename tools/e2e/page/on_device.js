// Chrome's SpeechRecognition and Translator, as far as Chromium's source describes them (modules/speech and modules/ai in Blink).
// The browser tests and the web client's unit tests use it. testDevice controls it, and records any use that would reach the vendor.
{
  const task = () => new Promise((resolve) => setTimeout(resolve, 1));
  const device = (globalThis.testDevice = {
    speech: { "en-US": "downloadable", "cmn-Hant-TW": "available" },
    pairs: { "en>es": "downloadable" },
    hangs: false, // downloads never end
    gesture: () => navigator.userActivation.isActive,
    leaks: [],
    sessions: new Set(),
    translated: [],
    /** say delivers a result to each recognition whose track is audible, and returns their number. */
    async say(transcript, isFinal) {
      let delivered = 0;
      for (const session of [...device.sessions]) if (await audible(session.track)) (session.result(transcript, isFinal), delivered++);
      return delivered;
    },
    /** fail ends all recognitions with an error, as the browser does after a silence (no-speech) or a crash (aborted). */
    fail(error) {
      for (const session of [...device.sessions]) (session.fire("error", { error }), session.end());
    },
  });

  const audible = async (track) => {
    if (!globalThis.AudioContext) return track.enabled;
    const context = new AudioContext();
    const analyser = new AnalyserNode(context, { fftSize: 16384 });
    context.createMediaStreamSource(new MediaStream([track])).connect(analyser);
    while (context.currentTime < 0.5) await task();
    const samples = new Float32Array(analyser.fftSize);
    analyser.getFloatTimeDomainData(samples);
    await context.close();
    return samples.some((sample) => Math.abs(sample) > 0.001);
  };

  const download = async (models, name) => {
    if (models[name] === "downloadable" && !device.gesture()) throw new DOMException("A download needs a user gesture.", "NotAllowedError");
    if (models[name] !== "available" && device.hangs) await new Promise(() => undefined);
    await task();
    models[name] = "available";
  };

  globalThis.SpeechRecognition = class extends EventTarget {
    #local = false;
    #finals = [];
    get processLocally() {
      return this.#local;
    }
    set processLocally(local) {
      this.#local = local;
    }
    static async available({ langs, processLocally }) {
      return processLocally ? (device.speech[langs[0]] ?? "unavailable") : "available";
    }
    static async install({ langs, processLocally }) {
      if (!processLocally || !device.speech[langs[0]]) return false;
      await download(device.speech, langs[0]);
      return true;
    }
    start(track) {
      if (!this.#local || !track) device.leaks.push(this.lang);
      if (track?.readyState !== "live" || device.sessions.has(this)) throw new DOMException("Cannot start.", "InvalidStateError");
      // It looks for the model first. Until then abort has no effect, and without a model there is an error and no end.
      void task().then(() => {
        if (device.speech[this.lang] !== "available") return this.fire("error", { error: "language-not-supported" });
        this.track = track;
        device.sessions.add(this);
        this.fire("start");
      });
    }
    abort() {
      if (device.sessions.has(this)) void task().then(() => this.end());
    }
    end() {
      if (device.sessions.delete(this)) this.fire("end");
    }
    /** An event has all final results of the recognition, and then the interim one. */
    result(transcript, isFinal) {
      if (!isFinal && !this.interimResults) return;
      const results = [...this.#finals, Object.assign([{ transcript }], { isFinal })];
      if (isFinal) this.#finals = results;
      this.fire("result", { results, resultIndex: results.length - 1 });
      if (isFinal && !this.continuous) this.end();
    }
    fire(type, fields) {
      this.dispatchEvent(Object.assign(new Event(type), fields));
    }
  };

  globalThis.Translator = class {
    static async availability({ sourceLanguage, targetLanguage }) {
      return device.pairs[`${sourceLanguage}>${targetLanguage}`] ?? "unavailable";
    }
    static async create({ sourceLanguage, targetLanguage, signal }) {
      const pair = `${sourceLanguage}>${targetLanguage}`;
      if (!device.pairs[pair]) throw new DOMException("Unable to create translator.", "NotSupportedError");
      const aborted = new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
      await Promise.race([download(device.pairs, pair), aborted]);
      return {
        async translate(text) {
          await task();
          signal.throwIfAborted(); // the signal of create also destroys the translator
          device.translated.push(text);
          if (text === "Crash.") throw new DOMException("Other generic failures occurred.", "UnknownError");
          return `[${targetLanguage}] ${text}`;
        },
      };
    }
  };
}
