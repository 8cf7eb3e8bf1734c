/** Tests the node's copies of the files that it has written, with and without a name. */
import { expect, onTestFinished, test } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testWrittenFiles(lab: ScenarioLab): void {
  lab.compare([...readingBack, ...unnamedFiles, ...sharedFiles]);
  lab.compare(failures, { hasFaults: true });

  test('a written file enters the disk cache, unless it is private or has no name', async () => {
    await lab.runThroughDsh(
      "echo >f; $on cat f; chmod 600 f; $on sh -c 'echo restricted-written >f; sleep 1'",
    );
    await lab.runThroughDsh(
      python(`def fill(f, word): os.write(f, word + b'-written\\n'); return f
os.close(fill(create('private'), b'private'))
f = fill(unnamed(), b'unnamed'); os.fchmod(f, 0o644); reader = open(f'/proc/self/fd/{f}'); os.close(f)
os.close(fill(os.open('public', os.O_CREAT | os.O_WRONLY, 0o644), b'public')); time.sleep(1)`),
    );
    const search = "grep -rahx '[a-z]*-written' /var/tmp/dsh-$(id -u anna)/files || true";
    await expect
      .poll(() => lab.runAsRoot('h2', search), { timeout: 60_000 })
      .toBe('public-written');
  });

  test('concurrent writes leave nothing stale', { tags: ['tap-devices'] }, async () => {
    await lab.hosts.lab.host('h1').setLink('wifi');
    onTestFinished(() => lab.hosts.lab.host('h1').setLink('none'));
    const script = `${python(truncateWhileWriting)}
      $on cksum log | cmp - <(cksum log); ulimit -n 2048
      ${python(changeWhileWriting)}`;
    expect(await lab.runThroughDsh(script)).toBe('0\n');
  });

  test('unnamed files outgrow a node without disk space', async () => {
    const cache = '/var/tmp/dsh-$(id -u anna)/files';
    await lab.runThroughDsh('$on true');
    await lab.runAsRoot(
      'h2',
      `mount -t tmpfs -o size=64k,mode=700,uid=$(id -u anna) none ${cache}`,
    );
    try {
      const script = `mount_tmpfs small 8M; mkdir -m 700 run; export DSH_AGENT=$PWD/run/agent DSH_AGENT_IDLE=2
        ${python(outgrowNode)}`;
      expect(await lab.runThroughDsh(script)).toBe('True True\nNo space left on device True\n');
    } finally {
      await lab.runAsRoot('h2', `umount -l ${cache}`);
    }
  });
}

/** Returns a script that runs Python code. `traffic()` counts the bytes that the node has exchanged. */
function python(code: string, suffix = ''): string {
  return `$on python3 -IS - <<'END' ${suffix}
import fcntl, mmap, os, random, time
def traffic():
    fields = next(line for line in open('/proc/net/dev') if 'eth0' in line).split()
    return int(fields[1]) + int(fields[9])
def wait_for(path):
    while not os.path.exists(path): time.sleep(0.02)
def touch(path): os.close(os.open(path, os.O_CREAT))
def create(path): return os.open(path, os.O_CREAT | os.O_RDWR, 0o600)
def unnamed(directory='.', flags=0): return os.open(directory, os.O_TMPFILE | os.O_RDWR | flags, 0o600)
def unlinked(path='tmp'):
    f = create(path); os.write(f, b'start'); os.unlink(path); return f
def link(f, path): os.link(f'/proc/self/fd/{f}', path, src_dir_fd=f)
def drop_pages(f): os.posix_fadvise(f, 0, 0, os.POSIX_FADV_DONTNEED)
${code}
END`;
}

const outgrowNode = `data = random.randbytes(1 << 20)
def is_intact(f, count):
    drop_pages(f); return all(os.pread(f, 1 << 20, 3 * i << 20) == data for i in range(count))
f = unlinked()
for i in range(45): os.pwrite(f, data, 3 * i << 20)
print(is_intact(f, 45), os.fstat(f).st_size == 133 << 20); os.close(f)
f = unlinked('small/tmp')
try:
    for i in range(45): os.pwrite(f, data, 3 * i << 20)
except OSError as error: print(error.strerror, is_intact(f, i))`;

/** Leaves a file that its writer has extended again after another thread's `O_TRUNC`. */
const truncateWhileWriting = `import threading
f = os.open('log', os.O_CREAT | os.O_WRONLY, 0o644)
thread = threading.Timer(0.05, lambda: os.close(os.open('log', os.O_WRONLY | os.O_TRUNC))); thread.start()
while thread.is_alive(): os.write(f, b'x'); time.sleep(0.0005)
os.write(f, b'x')`;

/**
 * Counts a directory's stale link counts, while files in every slot of `last_writes` are being written. The
 * writes are bounded, because each mkdir waits for the earlier ones, and a busy file server would never catch up.
 */
const changeWhileWriting = `from concurrent.futures import ThreadPoolExecutor
from itertools import cycle, islice
for path in ('d', 'even', 'odd'): os.mkdir(path)
files = [os.open(f"{('even', 'odd')[i % 2]}/{i}", os.O_CREAT | os.O_WRONLY) for i in range(1024)]
def is_stale(i): os.mkdir(f'd/{i}'); return os.stat('d').st_nlink != i + 3
targets = cycle(files)
def check_while_writing(i):
    result = pool.submit(is_stale, i)
    for f in islice(targets, 256):
        os.write(f, b'x')
        if result.done(): break
    return result.result()
with ThreadPoolExecutor(32) as pool:
    print(sum(map(check_while_writing, range(100)))); pool.map(os.close, files)`;

const readingBack: readonly Scenario[] = [
  {
    title: 'a file is read back without traffic, also after chmod, link and rename',
    script: `${python(`f = os.open('a', os.O_CREAT | os.O_RDWR, 0o644); model = bytearray(40 << 20)
os.ftruncate(f, len(model))
for offset in random.sample(range(0, len(model), 30_000), 1300):
    model[offset:offset + 3000] = piece = random.randbytes(3000); os.pwrite(f, piece, offset)
os.close(f); os.chmod('a', 0o755); os.utime('a', (1, 1)); os.link('a', 'b'); os.rename('b', 'c')
f = os.open('c', os.O_RDONLY); drop_pages(f); start = traffic()
print(os.read(f, 50 << 20) == model, traffic() - start < 200_000, os.fstat(f).st_nlink)`)}
      $on cksum c | cmp - <(cksum c)`,
    expected: 'True True 2\n',
  },
  {
    title: 'a local change replaces what the node has written, even with the same size and time',
    script: `$on sh -c 'echo remote >f; touch -r f time'; echo change 1<>f; touch -r time f; $on cat f
      $on sh -c 'echo remote >f; chmod 755 f'; echo local >>f; $on sh -c 'echo again >>f; cat f'`,
    expected: 'change\nremote\nlocal\nagain\n',
  },
  {
    title: 'the part of a write that did not fit is not read back',
    script: `mount_tmpfs small 64k
      ${python(`f = create('small/f'); os.ftruncate(f, 100_000); count = os.write(f, b'x' * 100_000)
drop_pages(f); print(count, os.pread(f, 100_000, 0).count(b'x'))`)}`,
    expected: '65536 65536\n',
  },
];

const unnamedFiles: readonly Scenario[] = [
  {
    title: 'an unnamed file can be truncated, mapped and reopened',
    script: python(`data = random.randbytes(50_000)
for f in (unnamed(), unnamed(flags=os.O_EXCL), unlinked()):
    before = os.fstat(f)
    for _ in range(100):
        os.ftruncate(f, 0); os.pwrite(f, data, 1 << 20); os.posix_fallocate(f, 0, 2 << 20)
        with mmap.mmap(f, 0) as mapping: mapping[5:9] = b'four'
        os.close(os.dup(f)); drop_pages(f)
        with open(f'/proc/self/fd/{f}', 'rb') as reopened: content = reopened.read()
        hole = os.lseek(f, 0, os.SEEK_HOLE); after = os.fstat(f)
    print(content.strip(bytes(1)) == b'four' + bytes((1 << 20) - 9) + data.rstrip(bytes(1)),
          hole < 1 << 20, after.st_size, after.st_nlink, 0 < after.st_mtime - before.st_mtime < 100)`),
    expected: 'True True 2097152 0 True\n'.repeat(3),
  },
  {
    title: 'truncating an unnamed file discards what either machine has written',
    script: `${python(
      `f = create('tmp'); touch('created'); wait_for('opened'); os.unlink('tmp')
def truncate(): os.ftruncate(f, 0); os.fchmod(f, 0o600); print(os.fstat(f).st_size)
truncate(); os.write(f, b'remote'); truncate(); touch('empty'); wait_for('written'); truncate()`,
      '&',
    )}
      wait_for test -e created; exec 3>>tmp; touch opened
      wait_for test -e empty; echo local >&3; touch written; wait; stat -Lc %s /dev/fd/3`,
    expected: '0\n0\n0\n0\n',
  },
  {
    title: 'linkat publishes a large sparse file',
    script: python(
      `f = unnamed(); data = random.randbytes(11 << 20); open('data', 'wb').write(data)
os.ftruncate(f, 2 << 30); os.pwrite(f, data, 1 << 30); link(f, 'named')
os.pwrite(f, b'end', 2 << 30)`,
      `; stat -c %s named; tail -c 3 named; cmp -i 1G:0 -n 11M named data; echo $(($(du -m named | cut -f 1) < 20))`,
    ),
    expected: '2147483651\nend1\n',
  },
  {
    title: 'an unnamed file keeps its content through locks, fchmod and reopening',
    script: python(`f = unlinked(); os.write(f, b' one'); fcntl.flock(f, fcntl.LOCK_EX)
g = os.open(f'/proc/self/fd/{f}', os.O_RDWR | os.O_APPEND); os.write(g, b' two')
try: fcntl.flock(g, fcntl.LOCK_EX | fcntl.LOCK_NB)
except BlockingIOError: os.close(f); fcntl.flock(g, fcntl.LOCK_EX)
drop_pages(g); print(os.pread(g, 99, 0))
os.write(os.open(f'/proc/self/fd/{g}', os.O_WRONLY | os.O_TRUNC), b'three'); os.fchmod(g, 0o400)
drop_pages(g); print(os.pread(g, 99, 0), oct(os.fstat(g).st_mode))`),
    expected: "b'start one two'\nb'three' 0o100400\n",
  },
  {
    title: 'a daemon inherits an unnamed file, and names it after its command has exited',
    script: `${python(
      `f = unnamed(); os.write(f, b'command ')
if os.fork() == 0:
    os.setsid(); os.closerange(0, 3); touch('up'); wait_for('down'); os.write(f, b'daemon\\n'); link(f, 'named')
else: wait_for('up')`,
    )}
      touch down; wait_for test -e named; cat named`,
    expected: 'command daemon\n',
  },
];

/** The command removes a file that a reader has open, and writes to it. */
const sharedFiles: readonly Scenario[] = [
  ['a local process', ''],
  ['a command in another mount', '${on:+$on --allow $PWD/other}'],
].map(([reader, prefix]) => ({
  title: `${reader} still sees a file that has lost its name`,
  script: `touch other
    ${prefix} bash -c 'touch ready; until [ -e tmp ]; do sleep 0.02; done; exec <tmp; touch opened
      until [ -e written ]; do sleep 0.02; done; cat' &
    wait_for test -e ready
    ${python(`f = create('tmp'); wait_for('opened'); os.unlink('tmp'); os.write(f, b'data'); touch('written')`)}
    wait`,
  expected: 'data',
}));

const failures: readonly Scenario[] = [
  ...[
    ['replace', "link(f, 'new'); os.rename('new', 'state')"],
    ['remove', "os.unlink('state')"],
    ['truncate', "open('state', 'w')"],
    ['overwrite', "os.write(os.open('state', os.O_WRONLY), b'new')"],
  ].map(([title, call]) => ({
    title: `if an unnamed file loses a write, the command cannot ${title} the old version`,
    script: `mount_tmpfs disk 1G; cd disk; echo precious >state
      ${python(`f = unnamed(); os.write(f, b'<EDQUOT>'); ${call}`, '2>/dev/null')}
      echo $?; cat state`,
    expected: '1\nprecious\n',
  })),
  {
    title: 'a write that has failed is not read back',
    script: `mount_tmpfs disk 1G
      ${python(`f = create('disk/f'); os.write(f, b'good')
try: os.write(f, b'<EIO>'); os.fsync(f)
except OSError: print(open('disk/f').read())`)}`,
    expected: 'good\n',
  },
];
