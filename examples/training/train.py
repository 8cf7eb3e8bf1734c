"""Trains a classifier. Saves a checkpoint on SIGTERM, and resumes from it."""

import argparse
import signal
import sqlite3
import threading
from pathlib import Path

import torch
from torch import nn
from torch.utils.data import DataLoader

from dataset import CLASSES, FEATURES, Samples


def main():
    args = parse_args()
    torch.manual_seed(0)
    device = "cuda" if torch.cuda.is_available() else "cpu"
    model = nn.Sequential(nn.Linear(FEATURES, 128), nn.ReLU(), nn.Linear(128, CLASSES)).to(device)
    optimizer = torch.optim.SGD(model.parameters(), lr=args.lr, momentum=0.9)
    checkpoint = Path("checkpoints") / f"{args.name}.pt"
    step = load(checkpoint, model, optimizer) if checkpoint.exists() else 0
    log = open_log(Path("logs") / f"{args.name}.db")

    stop = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stop.set())
    batches = repeat(DataLoader(Samples(), batch_size=32, shuffle=True, num_workers=args.workers))
    while step < args.steps and not stop.is_set():
        inputs, labels = next(batches)
        loss = nn.functional.cross_entropy(model(inputs.to(device)), labels.to(device))
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        step += 1
        log.execute("INSERT OR REPLACE INTO losses VALUES (?, ?)", (step, loss.item()))
        if step % 50 == 0:
            log.commit()
            print(f"step {step}: loss {loss.item():.4f}")

    save(checkpoint, model, optimizer, step)
    log.commit()
    log.close()


def parse_args():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--name", default="baseline")
    parser.add_argument("--steps", type=int, default=1000)
    parser.add_argument("--lr", type=float, default=0.001)
    parser.add_argument("--workers", type=int, default=2)
    return parser.parse_args()


def load(path, model, optimizer):
    state = torch.load(path, map_location="cpu")
    model.load_state_dict(state["model"])
    optimizer.load_state_dict(state["optimizer"])
    print(f"resumed at step {state['step']}")
    return state["step"]


def open_log(path):
    path.parent.mkdir(exist_ok=True)
    log = sqlite3.connect(path)
    log.execute("PRAGMA journal_mode = WAL")
    log.execute("CREATE TABLE IF NOT EXISTS losses (step INTEGER PRIMARY KEY, loss REAL)")
    return log


def repeat(loader):
    while True:
        yield from loader


def save(path, model, optimizer, step):
    print(f"saving {path}")
    path.parent.mkdir(exist_ok=True)
    partial = path.with_suffix(".partial")
    state = {"model": model.state_dict(), "optimizer": optimizer.state_dict(), "step": step}
    torch.save(state, partial)
    partial.replace(path)
    print(f"saved at step {step}")


if __name__ == "__main__":
    main()
