"""Prints the tables of speech quality and delay in docs/internals/performance.md. `make sound` runs it, as root.

RUNS      the number of runs, of which the tables have the median; default 3
NETWORKS  some of: clean wifi loss microphone delay; the last two have a clean network, and the first speaker at a sound card
SPEECH    a glob of other sentences
STAGE=1   puts the listener on stage, where each speaker has a separate track
WIFI      the path of another trace for emulink, without its endings .up and .down
ROTUNDA   another binary
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
from scipy.io import wavfile

import delay
from scenes import RATE, Audio, Script, read

NETWORKS = {"clean": ["alone", "turns", "interject", "crosstalk"], "wifi": ["interject"], "loss": ["interject"]}
NETWORKS["microphone"] = ["alone", "treble", "typing", "fan"]
RUNS = int(os.environ.get("RUNS", "3"))


def wifi_trace(work: str) -> str:
    """Writes a path that stalls for 20 to 80 ms about twice a second."""
    random = np.random.default_rng(2)
    for way in "up", "down":
        times = [0]
        while times[-1] < 120_000:
            resumes = times[-1] + int(random.integers(20, 81))
            times += range(resumes, resumes + int(random.integers(200, 800)))
        Path(work, f"wifi.{way}").write_text("".join(f"{t}\n" for t in times[1:]))
    return f"{work}/wifi"


def play(script: str, work: str, network: str, **tracks: Audio) -> None:
    """Writes the tracks, and runs a session."""
    random = np.random.default_rng(1)
    for name, x in tracks.items():
        wavfile.write(f"{work}/{name}.wav", RATE, (np.clip(x + random.normal(size=len(x)) * 3e-5, -1, 1) * 32767).astype("i2"))
    path = {"loss": "loss=0.03", "wifi": f"trace={os.environ.get('WIFI') or wifi_trace(work)}.WAY"}.get(network, "")
    env = os.environ | {"MIC": "1" if network == "microphone" else ""}
    subprocess.run(["unshare", "--net", "--pid", "--kill-child", "--mount-proc", Path(__file__).with_name("session"), script, work, path], check=True, env=env)


def measure(script: Script, network: str) -> list[dict[str, float]]:
    """Returns the scores at the listener's sound card and in the recording."""
    with tempfile.TemporaryDirectory() as work:
        play("browsers.mjs", work, network, first=script.first, second=script.second)
        return [script.score(np.fromfile(f"{work}/heard.raw", "i2") / 32768), script.score(read(f"{work}/recording.opus", "-c:a", "libopus"))]


def print_delay() -> None:
    runs = []
    for _ in range(RUNS):
        with tempfile.TemporaryDirectory() as work:
            play("delay.mjs", work, "delay", first=delay.track())
            runs.append(delay.score(work))
        print("delay", np.round(runs[-1]).tolist(), file=sys.stderr)
    print("| Path | Microphone to sound card | Receiver's jitter buffer | Receiver's output |\n|---|---|---|---|")
    for name, medians in zip(delay.ROWS, np.median(runs, axis=0)):
        print(f"| {name} |", *(f"{ms:.0f} ms |" for ms in medians), flush=True)


def print_quality(networks: list[str]) -> None:
    print("| Scene | Speakers' network | Heard | Recorded |\n|---|---|---|---|", flush=True)
    for network in networks:
        script, runs = Script(NETWORKS[network]), []
        for _ in range(RUNS):
            heard, recorded = measure(script, network)
            runs.append([(heard[scene], recorded[scene]) for scene in NETWORKS[network]])
            print(network, np.round(runs[-1], 2).tolist(), file=sys.stderr)
        for scene, medians in zip(NETWORKS[network], np.median(runs, axis=0)):
            print(f"| {scene} | {network} | {medians[0]:.2f} | {medians[1]:.2f} |", flush=True)


def main() -> None:
    networks = os.environ.get("NETWORKS", " ".join([*NETWORKS, "delay"])).split()
    if scored := [network for network in networks if network != "delay"]:
        print_quality(scored)
        print()
    if "delay" in networks:
        print_delay()


if __name__ == "__main__":
    main()
