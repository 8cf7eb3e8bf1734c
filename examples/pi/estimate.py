"""Estimates pi from random points, and writes results/SEED.txt. On SIGTERM, saves what it has."""

import argparse
import random
import signal
import threading
import time
from pathlib import Path

POINTS_PER_ROUND = 100_000


def main():
    args = parse_args()
    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    generator = random.Random(args.seed)

    hits = 0
    for number in range(1, args.rounds + 1):
        hits += count_hits(generator)
        estimate = 4 * hits / (number * POINTS_PER_ROUND)
        print(f"round {number}: {estimate:.5f}", flush=True)
        # The pause stands for real work, and leaves time to watch the job.
        time.sleep(0.5)
        if stop.is_set():
            break

    path = Path("results") / f"{args.seed}.txt"
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"{estimate:.5f}\n")
    print(f"saved {path}")


def parse_args():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=3)
    return parser.parse_args()


def count_hits(generator):
    """Returns how many of one round's points in the unit square lie inside the unit circle."""
    points = ((generator.random(), generator.random()) for _ in range(POINTS_PER_ROUND))
    return sum(x * x + y * y < 1 for x, y in points)


if __name__ == "__main__":
    main()
