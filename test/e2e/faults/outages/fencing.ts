/** Checks that a lost or killed command changes no more files, and that its processes can die. */
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

const python = { tags: ['python3'] };

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  defineKillTests(lab);
  defineOutageTests(lab);
  defineLeaseTests(lab);
}

/**
 * Writes the script `job`. It and the scripts of `onNode` can call `mark NAME` and `await NAME`, which
 * use node-local files, and so work during an outage.
 */
async function writeJob(lab: OutageLab, script: string): Promise<void> {
  await lab.run('cat >job', { input: `${defineMarks(lab)}\nsleep 0\n${script}\n` });
}

function onNode(lab: OutageLab, script: string): Promise<string> {
  return lab.check(`${defineMarks(lab)}\n${script}`, { host: 'h2' });
}

function defineMarks(lab: OutageLab): string {
  return `marks=/dev/shm/${basename(lab.directory)}
    mark() { echo $$ >$marks.$1; }
    await() { until [ -s $marks.$1 ]; do sleep 0.05; done; }`;
}

/** A script that waits until the process that has set a mark is gone. */
const awaitExit = (mark: string): string =>
  `await ${mark}; wait_for test ! -e /proc/$(cat $marks.${mark})`;

function defineKillTests(lab: OutageLab): void {
  test('after kill -9 of dsh, nothing is written even if the agent is stopped', async () => {
    await writeJob(lab, 'exec 3>result; mark ready; await go; echo OLD >&3; mkdir late; mark done');
    const killed = lab.check(`dsh -H h2 sh job 2>/dev/null & wait_for test -e kill
      pkill -STOP -f ' [-]-agent '; kill -9 $!; wait $! || echo NEW >result`);
    await onNode(lab, 'await ready');
    await lab.check('touch kill');
    await killed;
    await onNode(lab, 'mark go; await done');
    const script = `pkill -CONT -f ' [-]-agent '; cat result; dsh -H h2 cat result; ls`;
    expect(await lab.check(script)).toBe('NEW\nNEW\njob\nkill\nresult');
  });

  test('a handler saves a checkpoint on SIGTERM, and so does one on --timeout', async () => {
    await writeJob(
      lab,
      `trap 'sleep 0.5; seq 100000 >$1.tmp; mv $1.tmp $1; trap - TERM; kill $$' TERM
      touch $1.ready; while :; do sleep 0.05; done`,
    );
    const script = `dsh -H h2 sh job signaled & wait_for test -e signaled.ready
      kill $!; wait $! || echo $?; seq 100000 | cmp - signaled
      dsh --timeout 1 -H h2 sh job timed-out || echo $?; seq 100000 | cmp - timed-out`;
    expect(await lab.check(script)).toBe('143\n124');
  });

  test('only the setsid leftovers of a killed command can still write', async () => {
    await writeJob(
      lab,
      `case $1 in
        daemon) flock 9; mark daemon; await go; echo inherited; echo new >created; mark done; await end;;
        leftover) trap '' TERM; echo early; mark leftover; await go; echo late; mkdir late;;
        *) setsid sh job daemon >daemon.log 9>lock 2>&1 & sh job leftover >leftover.log 2>&1 &
          await daemon; await leftover; kill -9 $$;;
      esac`,
    );
    expect((await lab.run('DSH_GRACE=1 dsh -H h2 sh job; echo $?')).stdout).toBe('137\n');
    await onNode(lab, `mark go; await done; ${awaitExit('leftover')}`);
    expect(await lab.run('flock -n lock true')).toMatchObject({ status: 1 });
    await onNode(lab, 'mark end');
    const script = 'flock lock cat daemon.log created leftover.log; test ! -e late';
    expect(await lab.check(script)).toBe('inherited\nnew\nearly');
  });
}

function defineOutageTests(lab: OutageLab): void {
  test('processes can be killed during an outage, and their earlier writes arrive', async () => {
    await writeJob(
      lab,
      `mkdir $1; exec >$1.log; test -e $1/new; mark $1; await go
      echo acknowledged; true >$1/new`,
    );
    const runs = ['manual', 'bystander'].map((name) =>
      lab.run(`dsh -H h2 sh job ${name}; echo $?; cat ${name}.log`),
    );
    await onNode(lab, 'await manual; await bystander');
    await lab.host('h2').cut();
    await onNode(
      lab,
      `mark go; pid=$(cat $marks.manual); wait_for grep -q request_wait /proc/$pid/wchan
      kill -9 $pid; ${awaitExit('manual')}`,
    );
    await lab.host('h2').mend();
    expect((await Promise.all(runs)).map(({ stdout }) => stdout)).toEqual([
      '137\nacknowledged\n',
      '0\nacknowledged\n',
    ]);
    // The abandoned request has created a file, which the node must see, and no handle must remain.
    const script = `diff <(stat -c '%n %s' */new) <(dsh -H h2 stat -c '%n %s' {bystander,manual}/new)
      for file in */new; do cp /bin/true $file; chmod +x $file; ./$file; done`;
    await lab.check(script);
  });

  test('--timeout kills a command that has filled the send queue', async () => {
    await writeJob(
      lab,
      `exec 3>a 4>b 5>c; head -c 1 /dev/zero >&3; mark ready; await go; trap '' TERM
      for fd in 3 4 5; do head -c 100M /dev/zero >&$fd & done; wait`,
    );
    const run = lab.run('DSH_GRACE=1 dsh --timeout 4 -H h2 sh job');
    await onNode(lab, 'await ready');
    await lab.host('h2').cut();
    await onNode(lab, `mark go; ${awaitExit('ready')}; wait_for eval '! pgrep -x head'`);
    await lab.host('h2').mend();
    expect(await run).toMatchObject({ status: 124 });
  });

  // With a neighbor, the connection to the node outlives the command in any case.
  test('a command that is given up beside another does not overwrite a newer file', python, () =>
    giveUpWriter(`{ dsh -H h2 sh -c 'echo; exec sleep 600' 2>/dev/null & } | head -n 1`),
  );
  test('neither does one that is given up alone', { tags: ['python3'] }, () => giveUpWriter(''));

  async function giveUpWriter(neighbor: string): Promise<void> {
    await lab.check(`${neighbor}\nprintf %-100s old >mapped`);
    await writeJob(lab, `exec flock lock python3 -c "${staleWriter}" $marks`);
    const run = lab.run(`set -m; dsh -H h2 sh job & echo $! >pid; wait $!; echo $?
      flock -n lock echo NEW >result`);
    await onNode(lab, 'await ready');
    await lab.host('h2').cut();
    await onNode(lab, 'mark go; await done');
    await lab.check('kill -INT $(cat pid)');
    const stderr = expect.stringMatching(/may be incomplete: .*\/mapped, \S+\/result\n/);
    expect(await run).toMatchObject({ stdout: '130\n', stderr });
    await lab.host('h2').mend();
    await onNode(lab, awaitExit('ready'));
    const script = `show='cat result; head -c 3 mapped; echo'; wait_for dsh -H h2 sh -c "$show"; sh -c "$show"`;
    expect(await lab.check(script)).toBe('NEW\nold\nNEW\nold');
  }
}

/** Writes through a descriptor and a shared mapping, once the mark `go` is set. */
const staleWriter = `
import mmap, os, sys, time
def mark(name): open(sys.argv[1] + name, 'w').write(str(os.getpid()))
result = os.open('result', os.O_WRONLY | os.O_CREAT)
mapped = mmap.mmap(os.open('mapped', os.O_RDWR), 0)
mapped[0]
mark('.ready')
while not os.path.exists(sys.argv[1] + '.go'): time.sleep(0.05)
os.write(result, b'OLD and longer')
mapped[:3] = b'OLD'
mark('.done')
time.sleep(600)`;

function defineLeaseTests(lab: OutageLab): void {
  test('at lease expiry a blocked command runs its handler, and dsh names its files', async () => {
    await writeJob(
      lab,
      `trap 'mark saved; exit' TERM; exec 3>checkpoint; mark ready; await go
      true >blocked; await never`,
    );
    const run = lab.run('dsh --lease 8s -H h2 sh job');
    await onNode(lab, 'await ready');
    await lab.host('h2').cut();
    await onNode(lab, `mark go; await saved; ${awaitExit('ready')}`);
    const stderr = expect.stringContaining(`may be incomplete: ${lab.directory}/checkpoint\n`);
    expect(await run).toMatchObject({ status: 123, stderr });
    await lab.host('h2').mend();
    expect(await lab.check('wait_for dsh -H h2 ls; ls')).toBe('checkpoint\njob\ncheckpoint\njob');
  });

  test('dsh names the open files of a command whose supervisor is killed', async () => {
    await writeJob(lab, 'exec 3>checkpoint; kill -9 $PPID; sleep 600');
    const stderr = expect.stringContaining(`may be incomplete: ${lab.directory}/checkpoint\n`);
    expect(await lab.run('dsh -H h2 sh job')).toMatchObject({ status: 123, stderr });
  });
}
