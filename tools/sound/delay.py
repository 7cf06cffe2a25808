"""Builds a speaker's track, and finds its delay at two receivers' sound cards. See delay.mjs."""

import json
from pathlib import Path

import numpy as np
from scipy import signal

from scenes import RATE, Audio, noise, read_sentences

LENGTH, NOISE_FROM = 44, 23  # in seconds, like the spans of the rows
WINDOW, DELAY_MAX = 2000, 1000  # in milliseconds
# Each row has its channel in heard.raw and its span. The time before a span lets the jitter buffers and the filter settle.
ROWS = {
    "Speaker to speaker, in a quiet room": (1, 8, NOISE_FROM),
    "Speaker to listener, in a quiet room": (2, 8, NOISE_FROM),
    "Speaker to speaker, while the model removes noise": (1, NOISE_FROM + 6, LENGTH - 1),
}


def track() -> Audio:
    """Returns continuous sentences. A fan starts at NOISE_FROM."""
    x = np.resize(np.concatenate([np.pad(s, (0, RATE // 5)) for s in read_sentences()]), LENGTH * RATE)
    x[NOISE_FROM * RATE :] += noise("fan")[: (LENGTH - NOISE_FROM) * RATE]
    return x


def loudness(x: Audio) -> Audio:
    """Returns one value per millisecond."""
    return np.sqrt(np.abs(x[: len(x) // 48 * 48]).reshape(-1, 48).mean(1))


def lag(said: Audio, heard: Audio, at: int) -> int:
    """Returns the delay of the window that begins at a millisecond."""
    part = said[at : at + WINDOW]
    found = int(signal.correlate(heard[at : at + WINDOW + DELAY_MAX] - heard.mean(), part - part.mean(), "valid").argmax())
    return found if np.corrcoef(part, heard[at + found : at + found + WINDOW])[0, 1] > 0.5 else DELAY_MAX


def mean_ms(reports: list[list[dict[str, float]]], total: str, count: str) -> float:
    """Returns the mean of a cumulative WebRTC statistic between the first and the last list of reports."""
    seconds, n = (sum(r.get(key, 0) for r in reports[-1]) - sum(r.get(key, 0) for r in reports[0]) for key in (total, count))
    return 1000 * seconds / n


def score(work: str) -> list[tuple[float, float, float]]:
    """Returns each row's median delay, and the parts of it that the receiver reports for its jitter buffer and its output."""
    raw = np.fromfile(f"{work}/heard.raw", "i2")
    channels = [loudness(x / 32768) for x in raw[: len(raw) // 3 * 3].reshape(-1, 3).T]
    samples = json.loads(Path(work, "statistics.json").read_text())
    rows = []
    for name, (channel, begin, end) in ROWS.items():
        delay = float(np.median([lag(channels[0], channels[channel], at) for at in range(1000 * begin, 1000 * end - WINDOW, 500)]))
        if delay >= DELAY_MAX:
            raise SystemExit(f"{name}: the speech did not arrive within {DELAY_MAX} ms")
        reports = [sample["pages"][channel] for sample in samples if begin <= sample["seconds"] <= end]
        rows.append((delay, mean_ms(reports, "jitterBufferDelay", "jitterBufferEmittedCount"), mean_ms(reports, "totalPlayoutDelay", "totalSamplesCount")))
    return rows
