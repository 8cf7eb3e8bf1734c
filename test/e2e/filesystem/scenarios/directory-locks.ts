/** Tests that flock(2) on a directory excludes processes on all machines, as it does on one. */
import { describe } from 'vitest';
import type { Scenario, ScenarioLab } from '../../../fixtures/scenario-lab.ts';

/** Defines the tests. */
export default function testDirectoryLocks(lab: ScenarioLab): void {
  const prepared = scenarios.map((each) => ({ ...each, script: `${preamble}\n${each.script}` }));
  lab.compare(prepared);
  describe('as root', () => lab.compare(prepared, { user: 'root' }));
}

/**
 * `$other` runs a command through a second agent, which has its own file server and mount, as
 * another node would. `./probe` prints which kinds of lock are available, and `./hold` runs until
 * `release`.
 */
const preamble = `mkdir d; other=\${on:+env DSH_AGENT=/tmp/dsh-$UID/other DSH_AGENT_IDLE=2 $on}
  echo 'flock -ns d echo -n s; flock -nx d echo -n x; echo .' >probe
  echo 'touch held; until [ -e stop ]; do sleep 0.05; done' >hold; chmod +x probe hold
  release() { touch stop; wait; rm held stop; }
  install -d -m 700 /tmp/dsh-$UID`;

const scenarios: readonly Scenario[] = [
  {
    title: 'a local lock excludes a remote command',
    script: 'flock -x d $on sh probe; flock -s d $on sh probe; $on sh probe',
    expected: '.\ns.\nsx.\n',
  },
  {
    title: 'a remote lock excludes the caller, its own node and other nodes until the command ends',
    script: `for kind in -x -s; do
        $on flock $kind d ./hold & wait_for test -e held
        sh probe; $on sh probe; $other sh probe; release; sh probe
      done`,
    expected: '.\n.\n.\nsx.\ns.\ns.\ns.\nsx.\n',
  },
  {
    title: 'a lock in a read-only system directory applies too',
    script: 'flock /usr/share $on flock -n /usr/share echo both; $on flock -n /usr/share echo one',
    expected: 'one\n',
  },
  {
    title: 'each holder sees what the previous one has changed, even on another filesystem',
    script: `mount_tmpfs lock 64k; echo 0 >d/count; touch d/0
      echo 'read n <d/count; rm d/$n; [ ! -e d/$((n + 1)) ]; [ ! -e d/$((n + 2)) ]
        touch d/$((n + 1)); echo $((n + 1)) >d/count' >step
      for where in '' "$on" "$on" "$other"; do
        $where sh -c 'for i in $(seq 25); do flock lock sh -e step || echo failed; done' &
      done; wait; cat d/count; ls d`,
    expected: '100\n100\ncount\n',
  },
  {
    title: 'a lock belongs to the open directory, and can be converted and released',
    script: `mkfifo in out; $on bash -c 'while read line; do eval "$line"; echo; done' <in >out &
      exec 3>in 4<out
      for line in 'exec 9<d; flock 9' 'exec 8<&9 9<&-' '(exec 8<&-); ls d' 'flock -s 8' 'flock -x 8' \\
        'flock -u 8' 'flock 8; sleep 100 >&- & exec 8<&-' 'kill -KILL $!; wait 2>/dev/null'
      do echo "$line" >&3; read <&4; [[ $line != kill* ]] || flock d true; sh probe; done; exec 3>&-; wait`,
    expected: '.\n.\n.\ns.\n.\nsx.\n.\nsx.\n',
  },
  {
    title: 'a waiter that times out, is interrupted or is killed never takes the lock',
    script: `exec 9<d; flock 9
      $on timeout -s INT 0.2 flock d echo interrupted; echo $?
      $on timeout --foreground -s KILL 0.2 flock d echo killed; echo $?
      $on bash -c 'exec 8<d; flock -w 0.2 8; echo $?; ./hold' 9<&- & wait_for test -e held
      exec 9<&-; $on true; sh probe; release`,
    expected: '124\n137\n1\nsx.\n',
  },
  {
    title: 'a signal handler interrupts a waiter, which does not get the lock',
    script: `exec 9<d; flock 9; $on python3 -c 'import ctypes, os, signal
libc = ctypes.CDLL(None, use_errno=True); signal.signal(signal.SIGALRM, lambda *_: 0)
directory = os.open("d", os.O_RDONLY); signal.setitimer(signal.ITIMER_REAL, 0.1, 0.1)
print(libc.flock(directory, 2), os.strerror(ctypes.get_errno())); signal.alarm(0)' 9<&-`,
    expected: '-1 Interrupted system call\n',
  },
  {
    title: 'locks still apply after the syscall broker was killed',
    script: `$on ./hold 2>/dev/null & wait_for test -e held
      # The broker is the first child of each mount process.
      [ -z "$on" ] || ssh h2 'for mount in $(pgrep -x -u $UID dsh-files); do
        broker=$(pgrep -o -P $mount) && kill -9 $broker; done'
      [ -z "$on" ] || timeout 60 tail --pid=$! -s 0.05 -f /dev/null
      release; flock -x d $on sh probe`,
    expected: '.\n',
  },
  {
    title: 'a daemon can lock after its command has ended',
    script: `$on setsid -f sh -c 'until [ -e go ]; do sleep 0.05; done; flock d ./hold' >/dev/null 2>&1
      touch go; wait_for test -e held; sh probe; touch stop; flock -w 60 d echo released`,
    expected: '.\nreleased\n',
  },
  {
    title: 'a thread of a static, non-dumpable program can lock, despite restarted calls',
    script: `gcc -D_GNU_SOURCE -static -pthread -o locker -x c - <<'END'
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>
static void ignore(int number) {}
static void *lock(void *unused) {
  int directory = open("d", O_RDONLY), file = open("probe", O_RDONLY);
  printf("%d %d ", flock(directory, LOCK_EX | LOCK_NB), flock(file, LOCK_EX | LOCK_NB));
  printf("%d %d ", flock(open("d", O_PATH), LOCK_SH), flock(99, LOCK_SH));
  creat("waiting", 0644);
  printf("%d ", flock(directory, LOCK_EX));
  printf("%d\\n", access("stop", F_OK));
  return 0;
}
int main(void) {
  pthread_t thread;
  prctl(PR_SET_DUMPABLE, 0); signal(SIGUSR1, ignore); pthread_create(&thread, 0, lock, 0);
  while (access("waiting", F_OK)) usleep(10000);
  for (int i = 0; i < 20; i++) { pthread_kill(thread, SIGUSR1); usleep(5000); }
  creat("stop", 0644);
  return pthread_join(thread, 0);
}
END
      flock d ./hold & wait_for test -e held; $on ./locker; wait`,
    expected: '-1 0 -1 -1 0 0\n',
  },
  {
    title: 'a lock is free as soon as dsh has exited',
    script:
      'for i in $(seq 20); do $on flock d true; flock -n d true || echo held; done; echo done',
    expected: 'done\n',
  },
  {
    title: 'a lock applies to a sandboxed process, and to the 32-bit system call on x86',
    script: `gcc -o locker -x c - <<'END'
#include <fcntl.h>
#include <sys/file.h>
int main(void) {
  int directory = open("d", O_RDONLY), result = 143;
#ifdef __x86_64__
  asm volatile("int $0x80" : "+a"(result) : "b"(directory), "c"(LOCK_EX | LOCK_NB) : "r8", "r9", "r10", "r11");
#else
  result = flock(directory, LOCK_EX | LOCK_NB);
#endif
  return result != 0;
}
END
      $on ./locker; echo $?; flock d $on ./locker; echo $?; flock -s d $on unshare -Upf sh probe`,
    expected: '0\n1\ns.\n',
  },
  {
    title: 'a directory of the node itself is locked there',
    script: `DSH_NODE_DIRS=/dev/shm $on flock -n /dev/shm sh -c 'flock -n /dev/shm true; echo $?'`,
    expected: '1\n',
  },
];
