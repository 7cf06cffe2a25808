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


def wideband(x: Audio) -> Audio:
    return signal.resample_poly(x, 1, 3, window=signal.firwin(361, 7700, fs=RATE, window=("kaiser", 10)))


def envelope(x: Audio) -> Audio:
    e = np.sqrt(np.abs(x[: len(x) // 80 * 80]).reshape(-1, 80).mean(1))
    return e - e.mean()


def locate(part: Audio, whole: Audio) -> int:
    return int(signal.correlate(np.diff(whole), np.diff(part), "valid").argmax())


class Script:
    """Consecutive scenes: alone, turns, interject or crosstalk. Positions count samples at 16 kHz."""

    def __init__(self, scenes: list[str]) -> None:
        sentences = [levelled(read(f)) for f in sorted(glob.glob(os.environ.get("SPEECH", f"{DATA}/librivox/*.wav")))]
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
            for i, s in enumerate(sentences):
                (self.second if scene == "turns" and i % 2 else self.first)[at : at + len(s)] = clean[at : at + len(s)] = s
                self.sentences[scene].append((at // 3, (at + len(s)) // 3))
                at += len(s) + RATE // 5
            if scene in REMARK_EVERY:
                for i, at in enumerate(range(begin + RATE, begin + SCENE - 2 * RATE, REMARK_EVERY[scene])):
                    self.second[at : at + REMARK] = word = words[i % len(words)]
                    self.remarks.append((at // 3, wideband(word)))
        self.clean = wideband(clean)

    def score(self, output: Audio) -> dict[str, float]:
        """Returns each scene's mean over its sentences."""
        x = np.pad(wideband(output), 64000)
        shift = 80 * int(signal.correlate(envelope(x), envelope(self.clean), "valid").argmax())
        return {scene: float(np.mean([self.score_sentence(x, a, b, shift) for a, b in spans])) for scene, spans in self.sentences.items()}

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
