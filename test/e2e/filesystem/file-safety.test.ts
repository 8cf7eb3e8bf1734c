/**
 * Tests the safety invariants of the remote filesystem, on hosts without a shared filesystem: no
 * write is lost without an error, no directory entry is skipped, and no command disturbs another
 * one. Each script must print the same output directly and through dsh.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

interface Scenario {
  readonly title: string;
  /**
   * A bash script that runs on h1, in a new directory below /opt. `$on` is empty or `dsh -H h2`,
   * and `small` is a 64 KiB filesystem.
   */
  readonly script: string;
  readonly expected: string;
}

const scenarios: readonly Scenario[] = [
  {
    title: 'mv keeps its source if the target disk is full',
    script: `head -c 200000 /dev/zero >only-copy
      $on mv only-copy small/ 2>/dev/null; echo $?; wc -c <only-copy`,
    expected: '1\n200000\n',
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
  {
    title: 'a listing returns each entry once, despite concurrent removals and listings',
    script: `mkdir q; (cd q; touch $(seq 1500)); $on python3 - <<'END'
import os
seen = []
for entry in os.scandir('q'):
    seen.append(entry.name); os.unlink(entry.path)
    if len(seen) == 100: os.listdir('q')
print(len(seen), len(set(seen)))
END`,
    expected: '1500 1500\n',
  },
  {
    title:
      'a listing resumes after its cached copy is replaced by one that ends on a page boundary',
    // With . and .., 254 short names fill exactly two pages of the kernel's cache.
    script: `mkdir q; (cd q; touch $(seq 1500)); $on python3 - <<'END'
import os
order = os.listdir('q'); reader = os.scandir('q'); seen = {next(reader).name}
for name in order[:-254]: os.unlink('q/' + name)
os.listdir('q')
print(set(order[-254:]) <= seen | {entry.name for entry in reader})
END`,
    expected: 'True\n',
  },
  {
    title: 'a listing also resumes in a read-only system directory',
    script: `mkdir q; export top=$PWD; (cd q; touch $(seq 1500)); cd; rm -f reading removed
      $on python3 - <<'END' &
import os, time
q = os.environ['top'] + '/q'
order = os.listdir(q); reader = os.scandir(q); seen = {next(reader).name}; os.mknod('reading')
while not os.path.exists('removed'): time.sleep(0.1)
os.listdir(q); os.listdir(q)
print(set(order[-254:]) <= seen | {entry.name for entry in reader})
END
      until [ -e reading ]; do sleep 0.1; done
      (cd $top/q; rm $(ls -U | head -n -254)); $on touch removed; wait`,
    expected: 'True\n',
  },
  {
    title: 'a listing has the same order as on the local node, even after changes',
    script: `mkdir q; for round in 1 2 3; do
        (cd q; touch $(seq -f $round-%g 200); rm 1-$round); cmp <(ls -U q) <($on ls -U q) && echo same
      done`,
    expected: 'same\nsame\nsame\n',
  },
  {
    title: 'a command keeps its working directory while others start in, above and below it',
    script: `echo hello >sibling; mkdir -p build/sub; cd build
      $on sh -c 'touch up; until [ -e down ]; do sleep 0.1; done; cat ../sibling; basename $(/bin/pwd -P)' &
      until [ -e up ]; do sleep 0.1; done
      for directory in . .. sub . /opt /usr; do (cd $directory; $on true); done; touch down; wait`,
    expected: 'hello\nbuild\n',
  },
  {
    title: 'a command that starts in /etc hides no file from later ones',
    script: `(cd /etc; $on true); $on grep -c -m1 localhost /etc/hosts`,
    expected: '1\n',
  },
  {
    title: 'a directory that is removed and recreated is writable',
    script: `for i in 1 2 3; do mkdir build; (cd build; $on touch $i); ls build; rm -r build; done`,
    expected: '1\n2\n3\n',
  },
];

describe('the remote filesystem', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  let hosts: FreshHosts;

  beforeAll(async () => {
    hosts = await startFreshHosts(['h1', 'h2']);
    await hosts.install('h1');
    await prepare('h1', 'dshctl up h2');
    await prepare('h2', 'echo 127.0.0.1 localhost >>/etc/hosts');
    await prepare('h1', 'echo 127.0.0.1 localhost >>/etc/hosts');
  });
  afterAll(() => hosts.close());

  async function prepare(host: string, script: string): Promise<string> {
    const { status, stdout, stderr } = await hosts.run(host, `set -e; ${script}`);
    expect(status, stderr).toBe(0);
    return stdout.trim();
  }

  describe('as an ordinary user', () => testAs('anna'));
  describe('as root', { tags: ['full-suite'] }, () => testAs('root'));

  function testAs(user: 'root' | 'anna'): void {
    async function run(script: string, on = 'dsh -H h2'): Promise<string> {
      const directory = await prepare(
        'h1',
        `cd $(mktemp -d /opt/XXXXXX); mkdir small; mount -t tmpfs -o size=64k none small
        chown -R ${user}: .; chmod 755 .; pwd`,
      );
      const line = `cd ${directory}; on='${on}'\n${script}`;
      const { stdout, stderr } = await hosts.run('h1', line, { user });
      return stdout + stderr;
    }

    /** Waits until the user has no dsh-files process left on h2. */
    function waitForUnmount(): Promise<string> {
      return prepare('h2', `while [ -n "$(${listMounts(user)})" ]; do sleep 0.1; done`);
    }

    test.each(scenarios)('$title', async ({ script, expected }) => {
      expect(await run(script, '')).toBe(expected);
      expect(await run(script)).toBe(expected);
    });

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
      ['the connection is lost', 'h1', `kill -KILL $(${findServers})`],
      ['it is killed', 'h2', `kill -KILL $(${listMounts(user)} | sort -n | head -1)`],
    ])('dsh-files exits if %s', (_, host, kill) => {
      test.each([
        ['while it mounts a directory', '$on --node-dir /srv/hung/x true'],
        [
          'while it invalidates a name in a locked directory',
          // dsh itself would hang on an argument that names the directory.
          `HUNG=/srv/hung $on sh -c 'test -e /srv/new; touch up; test -e $HUNG' & until [ -e up ]; do sleep 0.1; done
          while kill -0 $!; do touch /srv/new; $on rm /srv/new; done`,
        ],
      ])('%s', async (__, script) => {
        await run(stopAgent);
        await waitForUnmount();
        await prepare('h2', 'mkdir -p /srv/hung/x');
        await prepare('h1', mountHung);
        const command = run(
          `set -m; (${script}) >/dev/null 2>&1 & echo $! >/tmp/script-$USER; wait`,
        );
        try {
          await prepare('h2', waitForBlockedThread);
          await prepare('h1', `kill -STOP -- -$(cat /tmp/script-${user})`);
          await prepare(host, kill);
          await waitForUnmount();
        } finally {
          const holders = `-$(cat /tmp/script-${user}) $(cat /tmp/holder)`;
          await hosts.run('h1', `umount -lf /srv/hung; kill -KILL -- ${holders}; rm -f /srv/new`);
          await command;
        }
      });
    });
  }

  test('directories planted on the node by another user are not used and do not lock the user out', async () => {
    const planted = '/tmp/dsh-$(id -u ben) /var/tmp/dsh-$(id -u ben)';
    await prepare('h2', `install -d -o anna -m 777 ${planted}`);
    const script = 'echo text >f; dsh -H h2 sh -c "cat f; touch /tmp/dsh-$UID/x 2>/dev/null"';
    expect(await hosts.run('h1', script, { user: 'ben' })).toMatchObject({ stdout: 'text\n' });
    expect(await prepare('h2', `find ${planted} -mindepth 1`)).toBe('');
  });

  test('listing more directories than the cache can hold does not disturb a running command', async () => {
    await prepare('h1', 'install -d /opt/many; mount -t tmpfs -o nr_inodes=0 none /opt/many');
    const script = `cd /opt/many; mkdir -p bystander/in tree
      python3 -c 'import os; [os.makedirs(f"tree/{a}/{b}") for a in range(600) for b in range(1000)]'
      cd bystander/in; dsh -H h2 sh -c 'touch up; until [ -e down ]; do sleep 0.3; done; /bin/pwd -P' &
      until [ -e up ]; do sleep 0.1; done; cd /opt/many/tree
      dsh -H h2 python3 -c 'import os; print(sum(len(os.listdir(a)) for a in os.listdir()))'
      touch ../bystander/in/down; wait
      for pid in $(${findServers}); do echo $(( $(grep VmHWM /proc/$pid/status | tr -dc 0-9) < 250000 )); done | sort -u`;
    const { stdout, stderr } = await hosts.run('h1', script, { user: 'anna', timeoutMs: 420_000 });
    expect(stdout + stderr).toBe('600000\n/opt/many/bystander/in\n1\n');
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
