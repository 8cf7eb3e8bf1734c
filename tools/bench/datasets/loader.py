"""Stands in for the data loader of a training job, in the `datasets` benchmark.

Usage: loader.py create DIRECTORY FILES FILE_BYTES
       loader.py read DIRECTORY FILES FILE_BYTES READS [--drop-pages]
`read` reads the start of a shuffled epoch, and prints the seconds that it took.
"""
import os
import random
import sys
import time

FILES_PER_DIRECTORY = 1000
WORKERS = 4
PAGE_BYTES = 4096
# Starts each page, so that content-counter.c finds it. Encoded, or this file would count too.
MARKER = bytes.fromhex("f1e2d3c4b5a69788")


def get_path(directory, index):
    return f"{directory}/{index // FILES_PER_DIRECTORY}/{index}.jpg"


def get_header(index):
    return MARKER + index.to_bytes(8, "big")


def create(directory, files, file_bytes):
    for index in range(files):
        path, header = get_path(directory, index), get_header(index)
        if index % FILES_PER_DIRECTORY == 0:
            os.makedirs(os.path.dirname(path))
        with open(path, "wb") as file:
            for _ in range(file_bytes // PAGE_BYTES):
                file.write(header + os.urandom(PAGE_BYTES - len(header)))


def read_file(directory, index, file_bytes):
    with open(get_path(directory, index), "rb") as file:
        content = file.read()
        if len(content) != file_bytes or not content.startswith(get_header(index)):
            sys.exit(f"{file.name}: wrong content")
        if "--drop-pages" in sys.argv:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def read(directory, files, file_bytes, reads):
    order = random.sample(range(files), reads)
    start = time.monotonic()
    for worker in range(WORKERS):
        if os.fork() == 0:
            for index in order[worker::WORKERS]:
                read_file(directory, index, file_bytes)
            os._exit(0)
    if any([os.wait()[1] for _ in range(WORKERS)]):
        sys.exit("a worker failed")
    print(time.monotonic() - start)


{"create": create, "read": read}[sys.argv[1]](sys.argv[2], *map(int, sys.argv[3:6]))
