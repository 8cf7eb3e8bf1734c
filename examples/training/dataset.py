"""A synthetic data set with one file per sample. Run this file to generate it."""

import argparse
from pathlib import Path

import numpy as np

DATA = Path("data")
FEATURES = 256
CLASSES = 10


class Samples:
    def __init__(self):
        self.paths = sorted(DATA.glob("*/*.npy"))
        if not self.paths:
            raise SystemExit(f"no samples in {DATA}; run dataset.py")

    def __len__(self):
        return len(self.paths)

    def __getitem__(self, index):
        path = self.paths[index]
        return np.load(path), int(path.parent.name)


def generate(count):
    rng = np.random.default_rng(0)
    centers = rng.normal(size=(CLASSES, FEATURES))
    for index in range(count):
        label = index % CLASSES
        directory = DATA / str(label)
        directory.mkdir(parents=True, exist_ok=True)
        sample = centers[label] + rng.normal(scale=6, size=FEATURES)
        np.save(directory / f"{index}.npy", sample.astype(np.float32))


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--samples", type=int, default=2000)
    generate(parser.parse_args().samples)
