"""random-writes.py SEED PREFIX: writes, rereads and truncates three files, mostly sequentially."""
import os, random, sys, zlib

rng = random.Random(sys.argv[1])
names = [f'{sys.argv[2]}{i}' for i in (0, 0, 1, 2)]
flags = os.O_RDWR | os.O_CREAT
files = [os.open(name, flags | (os.O_APPEND if name.endswith('2') else 0)) for name in names]
file, checksum = files[0], 0
for _ in range(3000):
    step = rng.randrange(60)
    if step < 4:
        file = files[step]
    elif step == 4:
        os.lseek(file, rng.randrange(100_000), os.SEEK_SET)
    elif step == 5:
        checksum = zlib.crc32(os.pread(file, 20_000, rng.randrange(100_000)), checksum)
    elif step == 6:
        checksum = zlib.crc32(b'%d' % os.fstat(file).st_size, checksum)
    elif step == 7 and rng.random() < 0.2:
        os.ftruncate(file, rng.randrange(100_000))
    else:
        os.write(file, rng.randbytes(rng.randrange(200_000 if step == 8 else 3000)))
os.write(files[-1], b'%d' % checksum)
