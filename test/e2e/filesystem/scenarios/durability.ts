/** Tests that requests to flush data reach the caller's disk. */
import { beforeAll, describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testDurability(lab: ScenarioLab): void {
  describe('under strace', { tags: ['strace'] }, () => {
    beforeAll(() => lab.addProgram('strace'));
    lab.compare([
      traceSync('fsync of a file', 'disk/d/f', 'fsync disk/d/f'),
      traceSync('fsync of a directory', 'disk/d', 'fsync disk/d'),
      traceSync('syncfs', '-f disk/d/f', 'syncfs disk'),
    ]);
  });
  lab.compare([restartedSync]);
}

/**
 * Returns a scenario that runs sync(1) and prints the calls that it causes on the local node, where
 * strace follows the file servers and the script. For syncfs, any file identifies the filesystem.
 */
function traceSync(title: string, options: string, call: string): Scenario {
  const script = String.raw`mount_tmpfs disk 1M; mkdir disk/d; $on touch disk/d/f
    servers=$(grep -lszx 'serv[e]' /proc/[0-9]*/cmdline | cut -d/ -f3)
    as_root strace -fy -e trace=fsync,fdatasync,syncfs -o trace -p "$(echo $servers $$)" 2>attached &
    wait_for grep -qs "Process $$ attached" attached
    $on sync ${options}; echo $?
    as_root sh -c "kill $(grep TracerPid /proc/$$/status | cut -f2)"; wait
    sed -nE "s|.* (\w+)\([0-9]+<$PWD/(disk[^>]*)>.*|\1 \2|p" trace | sed 's|^\(syncfs disk\).*|\1|' | uniq`;
  return { title: `${title} reaches the disk`, script, expected: `0\n${call}\n` };
}

const restartedSync: Scenario = {
  title: 'a signal handler with SA_RESTART never makes syncfs fail',
  // ctypes, unlike Python's own wrappers, does not retry after EINTR.
  script: `mount_tmpfs disk 1M; $on python3 -c 'import ctypes, os, signal
libc, disk = ctypes.CDLL(None), os.open("disk", os.O_RDONLY)
signal.signal(signal.SIGALRM, lambda *_: None)
signal.siginterrupt(signal.SIGALRM, False)
signal.setitimer(signal.ITIMER_REAL, 0.001, 0.001)
results = {libc.syncfs(disk) for _ in range(1000)}
signal.setitimer(signal.ITIMER_REAL, 0)
print(results)'`,
  expected: '{0}\n',
};
