/**
 * Tests the life cycle and the limits of the remote filesystem's processes, on hosts without a
 * shared filesystem. These tests kill agents and mounts, so they do not share the lab of
 * `scenarios.test.ts`.
 */
import { describe, expect, test } from 'vitest';
import { WATCH_LIMIT_NOTICE } from '../../fixtures/budgets.ts';
import { scenarioLabTags, useScenarioLab } from '../../fixtures/scenario-lab.ts';

describe('the remote filesystem', { tags: scenarioLabTags }, () => {
  const lab = useScenarioLab();

  describe('as an ordinary user', () => testAs('anna'));
  describe('as root', () => testAs('root'));

  function testAs(user: 'root' | 'anna'): void {
    const run = (script: string) => lab.runThroughDsh(script, { user, parent: '/opt' });

    /** Waits until the user has no dsh-files process left on h2. */
    function waitForUnmount(): Promise<string> {
      return lab.runAsRoot('h2', `while [ -n "$(${listMounts(user)})" ]; do sleep 0.1; done`);
    }

    test('a daemonized process keeps its files after the agent goes idle, and the mount exits with it', async () => {
      await run(stopAgent);
      await waitForUnmount();
      // A second agent, which starts later and has the same idle timeout, shows when the first one
      // would have exited.
      const script = `export DSH_AGENT_IDLE=0
        echo '${daemonSource}' | gcc -pthread -x c -o dsh-filesync -
        $on setsid -f ./dsh-filesync >/dev/null 2>&1
        for i in 1 2; do
          socket=$(mktemp -d)/agent; DSH_AGENT=$socket $on true; while [ -e $socket ]; do sleep 0.1; done
        done
        touch stop; timeout 30 sh -c 'until [ -s result ]; do sleep 0.1; done'; cat result`;
      expect(await run(script)).toBe('alive\n');
      await waitForUnmount();
    });

    describe.each([
      ['the file server is killed', 'h1', `kill -KILL $(${findServers})`],
      ['it is killed', 'h2', `kill -KILL $(${listMounts(user)} | sort -n | head -1)`],
    ])('dsh-files exits if %s', (_, host, kill) => {
      test.each([
        ['while it mounts a directory', 'DSH_NODE_DIRS=/srv/hung/x $on true'],
        [
          'while it invalidates a name in a locked directory',
          // rmdir(2) only looks the hung directory up. rename(2) locks /srv, and then checks that
          // directory's permissions. dsh itself would hang on an argument that names it. The loop
          // changes one cached name at a time, and its commands must not wait for the lock first.
          `HUNG=/srv/hung $on perl -e '-e "/srv/new$_" for 1..500; mkdir "/srv/to"; mkdir "up";
            rmdir $ENV{HUNG}; rename $ENV{HUNG}, "/srv/to/x"' &
          until [ -e up ]; do sleep 0.1; done
          for i in {1..500}; do touch /srv/new$i; $on true; sleep 0.1; done`,
        ],
      ])('%s', async (__, script) => {
        await run(stopAgent);
        await waitForUnmount();
        await lab.runAsRoot('h2', 'mkdir -p /srv/hung/x');
        await lab.runAsRoot('h1', mountHung);
        const command = run(
          `set -m; (${script}) >/dev/null 2>&1 & echo $! >/tmp/script-$USER; wait`,
        );
        try {
          await lab.runAsRoot('h2', waitForBlockedThread);
          await lab.runAsRoot('h1', `kill -STOP -- -$(cat /tmp/script-${user})`);
          await lab.runAsRoot(host, kill);
          await waitForUnmount();
        } finally {
          const holders = `-$(cat /tmp/script-${user}) $(cat /tmp/holder)`;
          await lab.hosts.run(
            'h1',
            `umount -lf /srv/hung; kill -KILL -- ${holders}; rm -f /srv/new*`,
          );
          await command;
        }
      });
    });
  }

  test('directories planted on the node by another user are not used and do not lock the user out', async () => {
    const planted = '/tmp/dsh-$(id -u ben) /var/tmp/dsh-$(id -u ben)';
    await lab.runAsRoot('h2', `install -d -o anna -m 777 ${planted}`);
    const script = 'echo text >f; dsh -H h2 sh -c "cat f; touch /tmp/dsh-$UID/x 2>/dev/null"';
    expect(await lab.hosts.run('h1', script, { user: 'ben' })).toMatchObject({ stdout: 'text\n' });
    expect(await lab.runAsRoot('h2', `find ${planted} -mindepth 1`)).toBe('');
  });

  test('listing more directories than the cache can hold does not disturb a running command', async () => {
    await lab.runAsRoot('h1', 'install -d /opt/many; mount -t tmpfs -o nr_inodes=0 none /opt/many');
    const script = `cd /opt/many; mkdir -p bystander/in tree
      python3 -c 'import os; [os.makedirs(f"tree/{a}/{b}") for a in range(600) for b in range(1000)]'
      cd bystander/in; dsh -H h2 sh -c 'touch up; until [ -e down ]; do sleep 0.3; done; /bin/pwd -P' &
      until [ -e up ]; do sleep 0.1; done; cd /opt/many/tree
      dsh -H h2 python3 -c 'import os; print(sum(len(os.listdir(a)) for a in os.listdir()))'
      touch ../bystander/in/down; wait
      for pid in $(${findServers}); do echo $(( $(grep VmHWM /proc/$pid/status | tr -dc 0-9) < 250000 )); done | sort -u`;
    const { stdout, stderr } = await lab.hosts.run('h1', script, {
      user: 'anna',
      timeoutMs: 420_000,
    });
    expect(stdout + stderr.replaceAll(WATCH_LIMIT_NOTICE, '')).toBe(
      '600000\n/opt/many/bystander/in\n1\n',
    );
  });
});

/**
 * Returns a shell command that prints the PIDs of the processes whose arguments match a pattern.
 */
function findProcesses(pattern: string): string {
  return `grep -lszP '${pattern}' /proc/[0-9]*/cmdline | cut -d/ -f3`;
}

/**
 * A daemon that is hard to detect: its main thread exits, and its name starts like that of a dsh
 * program.
 */
const daemonSource = String.raw`#include <pthread.h>
#include <stdio.h>
#include <unistd.h>
void *work(void *_) { while (access("stop", F_OK)) usleep(100000); fputs("alive\n", fopen("result", "w")); return 0; }
int main(void) { pthread_t thread; pthread_create(&thread, 0, work, 0); pthread_exit(0); }`;

const findServers = findProcesses('^serve$');
const stopAgent = `kill $(${findProcesses('/agent[.]cjs$')}) 2>/dev/null`;
/** Mounts a FUSE filesystem that never responds. */
const mountHung = `chmod 777 /srv; mkdir -p /srv/hung; exec 3<>/dev/fuse
  mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0,allow_other hung /srv/hung
  sleep 1000 >/dev/null 2>&1 & echo $! >/tmp/holder`;

/**
 * Waits until a dsh-files thread has been blocked for a second, which is longer than any ordinary
 * request takes.
 */
const waitForBlockedThread = `blocked=0; until [ $blocked = 10 ]; do
  sleep 0.1; blocked=$((blocked + 1))
  grep -qsE 'request_wait_answer|fuse_reverse_inval|rwsem' /dev/null $(
    grep -ls '^dsh-files$' /proc/[0-9]*/task/*/comm | sed 's/comm$/wchan/') || blocked=0
done`;

/**
 * Returns a shell command that prints the PIDs of a user's dsh-files processes. It matches by
 * process name, because a process that is stuck while exiting no longer has a command line.
 */
function listMounts(user: string): string {
  return `for process in /proc/[0-9]*; do
    grep -qs '^dsh-files$' $process/comm && grep -qs "^Uid:.$(id -u ${user})\\s" $process/status &&
      echo \${process#/proc/} || :
  done`;
}
