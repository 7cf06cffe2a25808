"""Prints the table of speech quality in docs/internals/performance.md. `make sound` runs it, as root.

RUNS      the number of runs, of which the table has the median; default 3
NETWORKS  some of: clean wifi loss microphone; the last is a clean network, with the first speaker at a sound card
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

from scenes import RATE, Script, read

NETWORKS = {"clean": ["alone", "turns", "interject", "crosstalk"], "wifi": ["interject"], "loss": ["interject"]}
NETWORKS["microphone"] = ["alone", "treble", "typing", "fan"]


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


def measure(script: Script, network: str) -> list[dict[str, float]]:
    """Returns the scores at the listener's sound card and in the recording."""
    with tempfile.TemporaryDirectory() as work:
        random = np.random.default_rng(1)
        for name, x in ("first", script.first), ("second", script.second):
            wavfile.write(f"{work}/{name}.wav", RATE, (np.clip(x + random.normal(size=len(x)) * 3e-5, -1, 1) * 32767).astype("i2"))
        path = {"loss": "loss=0.03", "wifi": f"trace={os.environ.get('WIFI') or wifi_trace(work)}.WAY"}.get(network, "")
        env = os.environ | {"MIC": "1" if network == "microphone" else ""}
        subprocess.run(["unshare", "--net", "--pid", "--kill-child", "--mount-proc", Path(__file__).with_name("session"), work, path], check=True, env=env)
        return [script.score(np.fromfile(f"{work}/heard.raw", "i2") / 32768), script.score(read(f"{work}/recording.opus", "-c:a", "libopus"))]


def main() -> None:
    print("| Scene | Speakers' network | Heard | Recorded |\n|---|---|---|---|", flush=True)
    for network in os.environ.get("NETWORKS", " ".join(NETWORKS)).split():
        script, runs = Script(NETWORKS[network]), []
        for _ in range(int(os.environ.get("RUNS", "3"))):
            heard, recorded = measure(script, network)
            runs.append([(heard[scene], recorded[scene]) for scene in NETWORKS[network]])
            print(network, np.round(runs[-1], 2).tolist(), file=sys.stderr)
        for scene, medians in zip(NETWORKS[network], np.median(runs, axis=0)):
            print(f"| {scene} | {network} | {medians[0]:.2f} | {medians[1]:.2f} |", flush=True)


if __name__ == "__main__":
    main()
