"""Averages the estimates in results, and writes the outcome to pi.txt."""

from pathlib import Path
from statistics import mean

estimates = [float(path.read_text()) for path in Path("results").glob("*.txt")]
if not estimates:
    raise SystemExit("no estimates in results; run estimate.py")

report = f"pi is about {mean(estimates):.5f} (estimates: {len(estimates)})"
Path("pi.txt").write_text(report + "\n")
print(report)
