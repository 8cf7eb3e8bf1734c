/** Checks that two machines do not share a temporary file whose name they derive from one process ID. */
import { beforeEach, expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

/**
 * `as-pid PID COMMAND...` forks until a child has that ID, or creates `missed` if another process takes it.
 * `use KIND NAME` stores NAME, and reads it back.
 */
const createScripts = String.raw`cat >as-pid <<'END'
for _ in {1..500}; do ( [ $BASHPID = $1 ] || exit 99; shift; exec "$@" ); status=$?; [ $status = 99 ] || exit $status; done
: >missed; exit 99
END
cat >use <<'END'
path=/tmp/part.$$
case $1 in
  file) echo $2 | sort -o $path;;
  directory) mkdir -p $path; path=$path/data; echo $2 >$path;;
  rename) echo $2 >/tmp/new-$2; mv /tmp/new-$2 $path;;
  symlink) path=/var/tmp/part.$$; echo $2 >target-$2; ln -sf ~/target-$2 $path;;
esac
: >$2.ready; until [ -e $2.go ]; do sleep 0.05; done
cat $path >$2; rm -rf /tmp/part.$$ /var/tmp/part.$$
END`;

/** Defines the tests. */
export default function defineTests({ check, run, sudo }: BareHosts): void {
  let pid = 0;
  /** Runs a script in which `$pid` is a process ID that all hosts are about to assign. Takes the next one after a miss. */
  async function runWithPid(script: string): Promise<{ stdout: string; stderr: string }> {
    pid += 2000;
    for (const host of ['h1', 'h2', 'h3']) {
      await sudo(host, `echo ${pid - 100} >/proc/sys/kernel/ns_last_pid`);
    }
    const result = await run(`rm -f a b missed ?.ready ?.go; pid=${pid}
      wait_until_exists() { wait_for test -e $1 -o -e missed; }
      ${script}`);
    const isMissed = (await run('test -e missed')).status === 0;
    return isMissed ? runWithPid(script) : result;
  }
  /** Starts `use` as `a`, and runs it as `b` meanwhile. Prints whether each has failed, and the results. */
  function runPair(kind: string, first: string, second: string) {
    return runWithPid(`: >b.go
      ${first} bash as-pid $pid sh use ${kind} a & wait_until_exists a.ready
      ${second} bash as-pid $pid sh use ${kind} b; second=$?
      : >a.go; wait $!; echo $(($? > 0)) $((second > 0)) $(cat a b)`);
  }

  beforeEach(async () => {
    pid = 10_000;
    await check(`${createScripts}\ndsh -H h2 true; dsh -H h3 true`);
  });

  test('the second remote command fails, and the first keeps its file', async () => {
    for (const kind of ['file', 'directory', 'rename', 'symlink']) {
      const { stdout, stderr } = await runPair(kind, 'dsh -H h2', 'dsh -H h3');
      expect(stdout, `${kind}: ${stderr}`).toBe('0 1 a\n');
      expect(stderr).toMatch(/^dsh: \S*\/tmp\/part\.\d+ .*mktemp.*--node-dir \/tmp$/m);
    }
  });

  test('the remote command fails, whether a local process comes first or second', async () => {
    expect((await runPair('file', '', 'dsh -H h2')).stdout).toBe('0 1 a\n');
    expect((await runPair('file', 'dsh -H h2', '')).stdout).toBe('1 0 b\n');
  });

  test('a subshell that has outlived its script still has the name', async () => {
    // With job control, the script leads a process group.
    for (const jobControl of ['-m', '+m']) {
      const script = `: >b.go
        echo '(while kill -0 $$; do sleep 0.05; done; . ./use) 2>/dev/null &' >orphan
        start() { dsh -qH $1 bash -c 'set ${jobControl}; . ./as-pid' - $pid sh orphan file $2; }
        start h2 a & wait_until_exists a.ready; start h3 b; echo $?; : >a.go; wait $!; cat a`;
      expect((await runWithPid(script)).stdout, jobControl).toBe('1\na\n');
    }
  });

  test('--node-dir /tmp keeps the commands apart', async () => {
    const dsh = 'dsh --node-dir /tmp -H';
    expect((await runPair('file', `${dsh} h2`, `${dsh} h3`)).stdout).toBe('0 0 a b\n');
  });

  test('stale files, commands in turn and fixed names work, even beside a local process with that ID', async () => {
    const script = `rm -f /tmp/log-2027; : >a.go; echo old >/tmp/part.$pid; sleep 0.1
      bash as-pid $pid sleep 1000 >/dev/null 2>&1 & wait_until_exists /proc/$pid
      dsh -H h2 bash as-pid $pid sh -c 'echo first >/tmp/part.$$'
      dsh -H h3 bash as-pid $pid sh use file a; cat a
      dsh -H h2 --sh 'echo >>/tmp/log-2027; : >c.ready; until [ -e c.go ]; do sleep 0.05; done' &
      wait_for test -e c.ready; dsh -H h3 --sh 'echo >>/tmp/log-2027; : >c.go'; wait $!; wc -l </tmp/log-2027`;
    expect(await runWithPid(script)).toMatchObject({ stdout: 'a\n2\n', stderr: '' });
  });

  test("a command's own changes are never taken for those of a local process with its ID", async () => {
    const script = String.raw`cat >shuffle <<'END'
RANDOM=${process.env['DSH_TEST_SEED']}; mkdir /tmp/d.$$; export TMPDIR=/tmp/d.$$
names=(/tmp/{a,b,c}.$$ /tmp/d.$$/{a,b,c,e/f})
step() {
  one=${'$'}{names[RANDOM % 7]} other=${'$'}{names[RANDOM % 7]}
  case $((RANDOM % 13)) in
    0) seq $RANDOM >$one;; 1) echo >>$one;; 2) mv -f $one $other;; 3) ln -f $one $other;;
    4) rm -rf $one;; 5) chmod 600 $one;; 6) touch $one;; 7) sed -i s/1/2/ $one;; 8) cp -a $one $other;;
    9) exec 3>$one; rm $one; echo >$one; seq 99 >&3;; 10) seq 99999 | sort -S 100K >$one;;
    11) mkdir -p /tmp/d.$$/e;; 12) truncate -s $RANDOM $one;;
  esac
}
for worker in 1 2; do (RANDOM=$((RANDOM + worker)); for _ in {1..300}; do step; done) 2>/dev/null & done
wait; rm -r /tmp/*.$$
END
      bash as-pid $pid sleep 1000 >/dev/null 2>&1 & wait_until_exists /proc/$pid
      dsh -H h2 bash as-pid $pid bash shuffle || echo failed`;
    expect(await runWithPid(script)).toMatchObject({ stdout: '', stderr: '' });
  });
}
