/** Tests that a running program keeps its content, or that its command stops with a message. */
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testRunningPrograms(lab: ScenarioLab): void {
  lab.compare(scenarios);
}

/**
 * `start PROGRAM` runs a copy of bash through `$on` until `resume`. Its shell hides the exit status.
 * The program then uses code that it has not needed so far.
 */
const functions = `start() {
  $on sh -c '"$0" -c ": >paused; while [ -e paused ]; do sleep 0.02; done; printf \\"%q\\n\\" \\$((6 * 7))"; :' $1 2>errors &
  wait_for test -e paused
}
resume() { rm paused; wait $!; echo "status $?"; grep ^dsh: errors; }`;

const stopped = /^status 1\ndsh: .*\/sim changed while it was running.*\n$/;

const scenarios: readonly Scenario[] = [
  {
    title: 'a program is overwritten',
    script: `${functions}; cp /bin/bash sim; start ./sim; cp /bin/dash sim 2>/dev/null; resume`,
    expected: '42\nstatus 0\n',
    expectedThroughDsh: stopped,
    hasBystander: true,
  },
  {
    title: 'a program in a system directory is touched, and then patched in place',
    setup: 'install -d -o $user /usr/local/running-programs',
    script: `${functions}; sim=/usr/local/running-programs/sim; cp /bin/bash $sim; start $sim
      touch $sim; printf x | dd of=$sim bs=1 seek=9 conv=notrunc 2>/dev/null; resume`,
    expected: '42\nstatus 0\n',
    expectedThroughDsh: stopped,
  },
  {
    title: 'a program is touched, linked, renamed and replaced',
    script: `${functions}; cp /bin/bash sim; start ./sim
      touch -m sim; $on true; touch sim; chmod 700 sim; touch -d 2001-01-01 sim; $on touch -m sim; ln sim link; mv sim old; cp /bin/dash sim
      mv sim old; rm link; resume`,
    expected: '42\nstatus 0\n',
  },
  {
    title: 'a program on another filesystem is replaced during its second run',
    script: `${functions}; mount_tmpfs disk 8m; cd disk; cp /bin/bash sim; $on ./sim -c :
      start ./sim; install /bin/dash sim; resume`,
    expected: '42\nstatus 0\n',
  },
  {
    title: 'a library on another filesystem is replaced during its second use',
    script: `mount_tmpfs disk 8m; cd disk
      echo 'const char data[4 << 20] = {[3 << 20] = 42};' | gcc -shared -xc -o libdata.so -
      load='import ctypes, os, time; data = (ctypes.c_byte * (4 << 20)).in_dll(ctypes.CDLL("./libdata.so"), "data")'
      $on python3 -c "$load"
      $on python3 -c "$load; os.mkdir('paused')
while os.path.exists('paused'): time.sleep(0.02)
print(data[3 << 20])" &
      wait_for test -e paused; install /bin/true libdata.so; rmdir paused; wait $!; echo "status $?"`,
    expected: '42\nstatus 0\n',
  },
  {
    title: 'a program is overwritten after it has exited',
    script: `cp /bin/true sim; for program in false true; do
        $on sh -c './sim; echo $?; : >paused; while [ -e paused ]; do sleep 0.02; done; ./sim; echo $?' &
        wait_for test -e paused; cp /bin/$program sim; $on true; rm paused; wait $! || echo failed
      done`,
    expected: '0\n1\n1\n0\n',
  },
];
