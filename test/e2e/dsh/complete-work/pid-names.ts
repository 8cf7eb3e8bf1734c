/** Checks that two machines do not share a temporary file whose name they derive from one process ID. */
import { beforeEach, expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

/** `as-pid PID COMMAND...` forks until a child has that ID. `use KIND NAME` stores NAME, and reads it back. */
const createScripts = String.raw`cat >as-pid <<'END'
for _ in {1..9000}; do ( [ $BASHPID = $1 ] || exit 99; shift; exec "$@" ); status=$?; [ $status = 99 ] || exit $status; done
exit 99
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
  let pid = 10_000;
  /** Lets the next process IDs of all hosts approach `pid`. */
  async function steer(): Promise<void> {
    for (const host of ['h1', 'h2', 'h3']) {
      await sudo(host, `echo ${pid - 400} >/proc/sys/kernel/ns_last_pid`);
    }
  }
  /** Starts `use` as `a`, and runs it as `b` meanwhile. Prints whether each has failed, and the results. */
  async function runPair(kind: string, first: string, second: string) {
    pid += 2000;
    await steer();
    return run(`rm -f a b ?.ready a.go; : >b.go
      ${first} bash as-pid ${pid} sh use ${kind} a & wait_for test -e a.ready
      ${second} bash as-pid ${pid} sh use ${kind} b; second=$?
      : >a.go; wait $!; echo $(($? > 0)) $((second > 0)) $(cat a b)`);
  }

  beforeEach(async () => {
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
      pid += 2000;
      await steer();
      const script = `rm -f a b ?.ready a.go; : >b.go
        echo '(while kill -0 $$; do sleep 0.05; done; . ./use) 2>/dev/null &' >orphan
        start() { dsh -qH $1 bash -c 'set ${jobControl}; . ./as-pid' - ${pid} sh orphan file $2; }
        start h2 a & wait_for test -e a.ready; start h3 b; echo $?; : >a.go; wait $!; cat a`;
      expect((await run(script)).stdout, jobControl).toBe('1\na\n');
    }
  });

  test('--node-dir /tmp keeps the commands apart', async () => {
    const dsh = 'dsh --node-dir /tmp -H';
    expect((await runPair('file', `${dsh} h2`, `${dsh} h3`)).stdout).toBe('0 0 a b\n');
  });

  test('stale files, commands in turn and fixed names work, even beside a local process with that ID', async () => {
    pid += 2000;
    await steer();
    const script = `: >a.go; echo old >/tmp/part.${pid}; sleep 0.1
      bash as-pid ${pid} sleep 1000 >/dev/null 2>&1 & wait_for test -e /proc/${pid}
      dsh -H h2 bash as-pid ${pid} sh -c 'echo first >/tmp/part.$$'
      dsh -H h3 bash as-pid ${pid} sh use file a; cat a
      dsh -H h2 --sh 'echo >>/tmp/log-2027; : >ready; until [ -e go ]; do sleep 0.05; done' &
      wait_for test -e ready; dsh -H h3 --sh 'echo >>/tmp/log-2027; : >go'; wait $!; wc -l </tmp/log-2027`;
    expect(await check(script)).toBe('a\n2');
  });

  test("a command's own changes are never taken for those of a local process with its ID", async () => {
    pid += 2000;
    await steer();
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
      bash as-pid ${pid} sleep 1000 >/dev/null 2>&1 & wait_for test -e /proc/${pid}
      dsh -H h2 bash as-pid ${pid} bash shuffle`;
    expect(await check(script)).toBe('');
  });
}
