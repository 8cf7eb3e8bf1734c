/** Tests that no write to a full disk is lost without an error. `small` is a 64 KiB filesystem. */
import { describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testFullDisk(lab: ScenarioLab): void {
  const options = {
    parent: '/opt',
    hasBystander: true,
    setup: 'mkdir small; mount -t tmpfs -o size=64k,uid=$(id -u $user) none small',
  };
  lab.compare(scenarios, options);
  describe('as root', () => {
    lab.compare(scenarios, { ...options, user: 'root' });
  });
}

const scenarios: readonly Scenario[] = [
  {
    title: 'mv keeps its source if the target disk is full',
    script: `head -c 200000 /dev/zero >only-copy
      $on mv only-copy small/ 2>/dev/null; echo $?; wc -c <only-copy`,
    expected: '1\n200000\n',
  },
  {
    title: 'write-then-rename keeps the old file',
    script: `echo precious >small/state; cat /dev/zero >small/filler 2>/dev/null
      $on sh -c 'echo new >small/tmp && mv small/tmp small/state' 2>/dev/null; echo $?; cat small/state`,
    expected: '1\nprecious\n',
  },
  {
    title: 'an endless writer gets the error from write',
    script: `$on timeout 60 sh -c 'yes >small/f' 2>log; echo $?; wc -c <small/f; sed '/^yes: write error/d' log`,
    expected: '1\n65536\nyes: standard output: No space left on device\n',
  },
  {
    title: 'tar --remove-files keeps the input that it could not archive',
    script: `for i in 1 2 3; do head -c 50000 /dev/urandom >$i; done
      $on tar --remove-files -cf small/archive 1 2 3 2>/dev/null; echo $?; ls 2 3`,
    expected: '2\n2\n3\n',
  },
  {
    title: 'a script that makes room and saves again exits 0',
    script: `cd small; $on sh -c 'head -c 56k /dev/zero >old
      head -c 32k /dev/zero >new 2>/dev/null || { rm old; head -c 32k /dev/zero >new; }'
      echo $?; wc -c *`,
    expected: '0\n32768 new\n',
  },
  {
    title: 'a disk that another program fills while the file is open keeps the old file',
    script: `mount_tmpfs disk 64M; echo precious >disk/state
      $on bash -c 'exec 3>disk/tmp; echo start >&3; touch opened; until [ -e full ]; do sleep 0.1; done
        printf %9000s >&3 && mv disk/tmp disk/state' 2>/dev/null &
      wait_for test -e opened; cat /dev/zero >disk/filler 2>/dev/null; touch full
      wait $!; echo $?; cat disk/state`,
    expected: '1\nprecious\n',
  },
  {
    title: 'a batch job completes although another command fills a disk',
    script: `PATH=/usr/local/lib/dsh/bin/slurm:$PATH
      job=$(sbatch --parsable -w h2 --wrap 'touch up; until [ -e down ]; do sleep 0.1; done')
      sbatch -d afterok:$job --wrap 'touch successor' >/dev/null; wait_for test -e up || exit
      $on sh -c 'head -c 3M /dev/zero >small/f' 2>/dev/null; echo $?
      touch down; wait_for test -e successor`,
    expected: '1\n',
  },
  {
    title: 'write or close fails on a full disk, whichever calls come between them',
    script: `$on python3 - 2>/dev/null <<'END'
import itertools, os
def close_in_child(f):
    if os.fork() == 0: os._exit(0)
    os.wait()
steps = {
    'fchmod': lambda f: os.fchmod(f, 0o644), 'futimens': os.utime, 'fstat': os.fstat, 'fsync': os.fsync,
    'child': close_in_child, 'dup': lambda f: os.close(os.dup(f)),
    'other writer': lambda f: os.close(os.open('small/f', os.O_WRONLY)),
    'empty write': lambda f: os.pwrite(f, b'x', 0),
}
for exists in (False, True):
    for names in itertools.product(steps, repeat=2):
        if exists: open('small/f', 'w').close()
        f = os.open('small/f', os.O_CREAT | os.O_WRONLY)
        reported = os.write(f, bytes(100000)) < 100000
        for name in names:
            try: steps[name](f)
            except OSError: pass
        try: os.close(f)
        except OSError: reported = True
        if not reported: print('lost:', exists, names)
        os.unlink('small/f')
print('done')
END
      :`,
    expected: 'done\n',
  },
  {
    title: 'a failed write does not fail the close of another writer',
    script: `$on python3 - 2>/dev/null <<'END'
import os
bad, good = (os.open('small/f', os.O_CREAT | os.O_WRONLY) for _ in range(2))
os.write(bad, bytes(100000)); os.write(good, b'x'); os.close(good)
print(open('small/f', 'rb').read(1))
END
      :`,
    expected: "b'x'\n",
  },
  {
    title: 'fsync through another descriptor reports a lost write',
    script: `$on python3 - 2>/dev/null <<'END'
import os
reported = os.write(os.open('small/f', os.O_CREAT | os.O_WRONLY), bytes(100000)) < 100000
try: os.fsync(os.open('small/f', os.O_RDONLY))
except OSError: reported = True
print(reported)
END
      :`,
    expected: 'True\n',
  },
];
