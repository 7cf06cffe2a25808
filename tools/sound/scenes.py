"""Builds the tracks of two speakers, and scores a room's output against them with wideband PESQ."""

import glob
import os
import subprocess

import numpy as np
from numpy.typing import NDArray
from pesq import pesq
from scipy import signal

Audio = NDArray[np.float64]

RATE, LEVEL = 48000, 0.05
LEAD, SCENE, REMARK = 8 * RATE, 27 * RATE, RATE // 2
REMARK_EVERY = {"interject": 4 * RATE, "crosstalk": 7 * RATE // 10}
DATA = "/usr/share/pocketsphinx/test/data"


def read(path: str, *options: str) -> Audio:
    command = ["ffmpeg", "-v", "error", *options, "-i", path, "-f", "f32le", "-ar", str(RATE), "-ac", "1", "-"]
    return np.frombuffer(subprocess.check_output(command), "f4").astype(float)


def levelled(x: Audio) -> Audio:
    return (x - x.mean()) * LEVEL / x.std()


def read_sentences() -> list[Audio]:
    return [levelled(read(f)) for f in sorted(glob.glob(os.environ.get("SPEECH", f"{DATA}/librivox/*.wav")))]


def wideband(x: Audio) -> Audio:
    return signal.resample_poly(x, 1, 3, window=signal.firwin(361, 7700, fs=RATE, window=("kaiser", 10)))


def envelope(x: Audio) -> Audio:
    e = np.sqrt(np.abs(x[: len(x) // 80 * 80]).reshape(-1, 80).mean(1))
    return e - e.mean()


def locate(part: Audio, whole: Audio) -> int:
    return int(signal.correlate(np.diff(whole), np.diff(part), "valid").argmax())


def noise(scene: str) -> Audio:
    """Returns a fan or a keyboard, 10 dB below the voice."""
    random = np.random.default_rng(1)
    if scene == "fan":
        x = signal.sosfilt(signal.butter(1, [80, 600], "band", fs=RATE, output="sos"), random.normal(size=SCENE))
    else:
        keys, x = [read(f)[:RATE] for f in sorted(glob.glob("/usr/share/buckle/wav/1*.wav"))[:12]], np.zeros(SCENE + RATE)
        for at in random.integers(0, SCENE, 200):
            key = keys[at % len(keys)]
            x[at : at + len(key)] += key
    return levelled(x[:SCENE]) / 10**0.5


def treble(x: Audio) -> float:
    """Returns the power from 9 to 14 kHz relative to that from 0.3 to 4 kHz, in dB."""
    hertz, power = signal.welch(x, RATE, nperseg=1024)
    return float(10 * np.log10(power[(hertz > 9000) & (hertz < 14000)].sum() / power[(hertz > 300) & (hertz < 4000)].sum()))


class Script:
    """Consecutive scenes: alone, turns, interject, crosstalk, typing, fan or treble. Positions count samples at 16 kHz."""

    def __init__(self, scenes: list[str]) -> None:
        sentences = read_sentences()
        if not sentences or sum(len(s) + RATE // 5 for s in sentences) > SCENE:
            raise SystemExit("SPEECH must match audio files with at most 25 s of speech in all")
        other = np.concatenate([read(f) for f in sorted(glob.glob(f"{DATA}/cards/*.wav"))])
        pieces = other[: len(other) // REMARK * REMARK].reshape(-1, REMARK)
        words = [levelled(w) * signal.windows.tukey(REMARK, 0.2) for w in pieces if w.std() > other.std() * 0.7]
        self.first, self.second, clean = np.zeros((3, LEAD + SCENE * len(scenes)))
        self.first[: len(sentences[0])] = clean[: len(sentences[0])] = sentences[0]  # lets the gain control settle
        self.sentences: dict[str, list[tuple[int, int]]] = {scene: [] for scene in scenes}
        self.remarks: list[tuple[int, Audio]] = []
        for n, scene in enumerate(scenes):
            at = begin = LEAD + n * SCENE
            full_band = sorted(glob.glob("/usr/share/sounds/alsa/*_*.wav")) * 2
            for i, s in enumerate([levelled(read(f)) for f in full_band] if scene == "treble" else sentences):
                (self.second if scene == "turns" and i % 2 else self.first)[at : at + len(s)] = clean[at : at + len(s)] = s
                self.sentences[scene].append((at // 3, (at + len(s)) // 3))
                at += len(s) + RATE // 5
            if scene in ("typing", "fan"):
                self.first[begin : begin + SCENE] += noise(scene)
            if scene in REMARK_EVERY:
                for i, at in enumerate(range(begin + RATE, begin + SCENE - 2 * RATE, REMARK_EVERY[scene])):
                    self.second[at : at + REMARK] = word = words[i % len(words)]
                    self.remarks.append((at // 3, wideband(word)))
        self.clean = wideband(clean)

    def score(self, output: Audio) -> dict[str, float]:
        """Returns each scene's mean over its sentences. For the scene treble, it returns the change in dB."""
        x = np.pad(wideband(output), 64000)
        shift = 80 * int(signal.correlate(envelope(x), envelope(self.clean), "valid").argmax())
        scores = {}
        for scene, spans in self.sentences.items():
            if scene == "treble":
                whole = np.arange(3 * spans[0][0], 3 * spans[-1][1])
                scores[scene] = treble(output[whole + 3 * (shift - 64000)]) - treble(self.first[whole])
            else:
                scores[scene] = float(np.mean([self.score_sentence(x, a, b, shift) for a, b in spans]))
        return scores

    def score_sentence(self, x: Audio, a: int, b: int, shift: int) -> float:
        """The reference has each remark where it was heard, so the speakers may have different delays."""
        at = a + shift - 24000 + locate(self.clean[a:b], x[a + shift - 24000 : b + shift + 24000])
        reference = self.clean.copy()
        for start, word in self.remarks:
            if a - 12000 < start < b + 4000:
                around, voice = x[start + at - a - 4000 : start + at - a + 12000], self.clean[start : start + 8000]
                start += locate(word, around) - (locate(voice, around) if voice.std() > LEVEL / 4 else 4000)
                reference[start : start + 8000] += word
        return max(1.0, float(pesq(16000, reference[a - 1600 : b + 1600], x[at - 1600 : at + b - a + 1600], "wb", on_error=1)))
