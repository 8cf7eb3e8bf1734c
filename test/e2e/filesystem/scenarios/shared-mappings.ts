/** Tests that shared mappings on different machines lose no write and hide none from a new command. */
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testSharedMappings(lab: ScenarioLab): void {
  lab.compare(scenarios);
}

/**
 * Defines `mapped FILE BEFORE AFTER`. It runs Python statements on the mapping `m` through `$on`,
 * and pauses between them while the rest of the script runs, until that calls `resume`.
 */
const functions = `mapped() {
  $on python3 -c "
import mmap, os, time
f = os.open('$1', os.O_RDWR); m = mmap.mmap(f, 0)
$2
os.mknod('paused')
while os.path.exists('paused'): time.sleep(0.02)
$3" & wait_for test -e paused
}
resume() { rm paused; wait $!; echo "status $?"; }
edit() { python3 -c "import mmap; f = open('$1', 'r+b'); m = mmap.mmap(f.fileno(), 0); $2"; }`;

/** Changes a mapping, and prints what a new command reads after each change. */
const changeWhileMapped = `python3 - $on <<'END'
import mmap, subprocess, sys
f = open('a', 'r+b'); m = mmap.mmap(f.fileno(), 0); f.close()
for digit in b'123':
    m[0] = m[0]; m[0] = digit
    subprocess.run(sys.argv[1:] + ['cat', 'a'])
END`;

const scenarios: readonly Scenario[] = [
  {
    title: 'two machines set different bytes of one page',
    script: `${functions}; printf ... >a; $on cat a >/dev/null
      mapped a 'm[0] = 65' 'm[2] = 67; m.flush()'; edit a 'm[1] = 66'; resume; cat a; $on cat a`,
    expected: 'status 0\nABCABC',
  },
  {
    title: 'two machines fill alternate bytes of a file that exceeds the memory for twins',
    script: `${functions}; head -c 40M /dev/zero | tr '\\0' . >a
      mapped a 'm[0::2] = b"A" * (len(m) // 2)' 'm.flush()'
      edit a 'm[1::2] = b"B" * (len(m) // 2)'; resume
      python3 -c 'print(open("a", "rb").read() == b"AB" * 20 * 2**20)'; rm a`,
    expected: 'status 0\nTrue\n',
  },
  {
    title: 'write-back keeps what the other machine writes and appends',
    script: `${functions}; printf ... >a
      mapped a 'm[0] = 65' 'm.flush()'; printf B | dd of=a bs=1 seek=1 conv=notrunc status=none
      printf more >>a; resume; cat a`,
    expected: 'status 0\nAB.more',
  },
  {
    title: 'write-back does not extend a truncated file, or bring back a removed one',
    script: `${functions}; head -c 20000 /dev/zero >a; cp a b
      mapped a 'm[:] = b"x" * 20000' ''; truncate -s 3 a; resume; cat a; echo
      mapped b 'm[:] = b"x" * 20000' ''; rm b; resume; ls`,
    expected: 'status 0\nxxx\nstatus 0\na\n',
  },
  {
    title: 'a mapping restores values that write, truncate, a hole or O_DIRECT replaced',
    script: `head -c 8192 /dev/zero | tr '\\0' x >original; $on python3 - <<'END'
import ctypes, mmap, os, shutil
def truncate(f): os.ftruncate(f, 100); os.ftruncate(f, 8192)
def reopen(f): os.close(os.open('a', os.O_WRONLY | os.O_TRUNC)); os.ftruncate(f, 8192)
def punch(f): ctypes.CDLL(None).fallocate(f, 3, ctypes.c_long(100), ctypes.c_long(5000))
def write(f): os.pwrite(f, b'y' * 5000, 100)
def direct(f): os.pwrite(os.open('a', os.O_WRONLY | os.O_DIRECT), mmap.mmap(-1, 4096), 0)
for change in truncate, reopen, punch, write, direct:
    shutil.copy('original', 'a'); f = os.open('a', os.O_RDWR); m = mmap.mmap(f, 0); m[:]
    change(f); m[:] = b'x' * 8192; m.close(); os.close(f); os.rename('a', change.__name__)
END
      for name in truncate reopen punch write direct; do cmp original $name; done; echo done`,
    expected: 'done\n',
  },
  {
    title: 'a command fails if another machine changes the same bytes',
    script: `${functions}; printf 0 >counter
      mapped counter 'm[0] += 1' ''; edit counter 'm[0] += 1'; resume; cat counter`,
    expected: 'status 0\n2',
    expectedThroughDsh: /^status 1\n1dsh: .*\/counter: another machine changed the same bytes/,
    hasBystander: true,
  },
  {
    title: 'an old change does not end up in a file that has been rewritten',
    script: `${functions}; printf 0123456789 >a; mapped a 'm[0] = 65' ''; printf abc >a; resume; cat a`,
    expected: 'status 0\nabc',
    // There is no conflict if the kernel has written the page back early, as any sync(2) makes it do.
    expectedThroughDsh:
      /^status (0\nabc$|1\nabcdsh: .*\/a: another machine changed the same bytes)/,
  },
  {
    title: 'a mapping fails visibly on a full disk',
    script: `mount_tmpfs small 64k; truncate -s 1M small/a
      ($on python3 -c 'import mmap; f = open("small/a", "r+b"); mmap.mmap(f.fileno(), 0)[:] = b"x" * 2**20'
        [ $? != 0 ] && echo failed) 2>/dev/null`,
    expected: 'failed\n',
    hasBystander: true,
  },
  {
    title: 'a new command reads what a local process has changed through a mapping',
    script: `printf 0 >a; ${changeWhileMapped}\n$on cat a; ${changeWhileMapped}`,
    expected: '1233123',
  },
  {
    title: 'it does so on tmpfs, and while the node has the file open for writing',
    script: `${functions}; mount_tmpfs small 64k; cd small; printf 0 >a
      mapped a 'm[0]' ''; ${changeWhileMapped}\nresume`,
    expected: '123status 0\n',
  },
];
