/** Checks that each execution and I/O option of dsh means the same wherever the command runs. */
import { expect, test } from 'vitest';
import { createDsh } from '../../../../src/cli/programs/dsh.ts';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** These groups say where and when a command runs, and what a remote node may access. */
const placementGroups = ['Placement:', 'Resources:', 'Detached jobs:', 'Files and sockets:'];

/** A script and its output for each option. `$dsh` runs a command on `$node`. */
const cases: Readonly<Record<string, readonly [string, string]>> = {
  '--sh': [`$dsh --sh 'echo $2 $1' a b`, 'b a'],
  '--timeout': [
    `$dsh --timeout 0.2 sleep 600; echo $?
    $dsh --timeout 1h --sh '(while kill -0 $$; do :; done; sleep 0.2; echo late) & exit 3' >out
    echo $? $(<out)`,
    '124\n3 late',
  ],
  '--lease': ['$dsh --lease 1m echo ran', 'ran'],
  '--retry': [`$dsh --retry 2 --sh 'echo once >>log; exit 3'; echo $? $(<log); rm log`, '3 once'],
  '--no-stdin': ['echo kept | { $dsh -n wc -c; $dsh -n --timeout 1h wc -c; cat; }', '0\n0\nkept'],
  '--terminal': [`$dsh -t sh terminals | tr '\\r' R`, '0R\n1R\n2R\nendR'],
  '--no-terminal': ['script -qec "$dsh -T sh terminals" /dev/null <>keys | grep -v ^dsh:', 'end'],
  '--verbose': ['$dsh -v true 2>&1 | grep -m1 -cE "^dsh: ($node|.*running locally)$"', '1'],
  '--quiet': ['$dsh -q --sh "echo own >&2" 3<terminals 2>&1', 'own'],
};

/** Each way in which a command reaches its node. */
const placements = {
  'a remote node': `node=h2 dsh='dsh -H h2'`,
  'the local node': `node=h1 dsh='dsh -H h1'`,
  'a fallback': `node=h1 dsh='dsh --fallback=local -x h1,h2,h3'`,
  'a locality rule': 'node=h1 dsh=dsh; exec 4>inherited',
  'no agent': `node=h1 dsh='env DSH_AGENT=/root/agent dsh --fallback=local'`,
};

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  test('placement does not change what an option means', async () => {
    const names = createDsh()
      .options.filter(({ helpGroupHeading = '' }) => !placementGroups.includes(helpGroupHeading))
      .map(({ long }) => long);
    expect(['--version', ...Object.keys(cases)]).toEqual(names);
    await lab.check(`mkfifo keys
      echo 'for n in 0 1 2; do [ -t $n ] && echo $n; done; echo end' >terminals`);
    const scripts = Object.entries(cases).map(([name, [script]]) => `echo ${name}; ${script}`);
    const expected = Object.entries(cases).map(([name, [, output]]) => `${name}\n${output}\n`);
    for (const [placement, setup] of Object.entries(placements)) {
      const { stdout, stderr } = await lab.run([setup, ...scripts].join('\n'));
      expect.soft(stdout.replaceAll('\r', ''), `${placement}: ${stderr}`).toBe(expected.join(''));
    }
  });

  test("a local command keeps the caller's open files under a runner", async () => {
    const script = `seq 2 | { dsh --timeout 1h --sh 'read x; echo $x >&3'; cat >&3; } 3>out; cat out
      dsh -H h1 --timeout 600 --sh '[ -f /dev/stdout ] && cat <&5' 5< <(echo 3) >out; cat out`;
    expect(await lab.check(script)).toBe('1\n2\n3');
  });

  test('a local runner keeps nothing open that its command has closed', async () => {
    const script = `mkfifo loop; dsh='dsh -H h1 --timeout 60'
      { $dsh --sh 'echo eof; exec >&-; cat >&3' <loop | sort >loop; } 3>&1
      (exec 9>lock; flock 9; exec $dsh --sh 'exec 9>&-; flock lock echo unlocked')`;
    expect(await lab.check(script)).toBe('eof\nunlocked');
  });

  test('a detached job says that it gets no input, and leaves it unread', async () => {
    const script = `PATH=$(dirname $(readlink -f $(which dshctl)))/slurm:$PATH; echo data >in; mkfifo idle
      count() { (mkdir -p ~/empty; cd ~/empty; $submit true) 2>&1 >>ids | grep -c 'job.* standard input'; }
      for submit in 'dsh --detach' 'dsh --detach=h2 --no-mount' 'sbatch -o /dev/null --wrap'; do
        echo $({ count; cat; } <in; { count; cat; } <<<text; count <>idle; : | { cat; count; })
      done
      submit='dsh -q --detach' count <in; submit='dsh -n --detach' count <in; wc -l <ids`;
    expect((await lab.run(script)).stdout).toBe(`${'1 data 1 text 1 0\n'.repeat(3)}1\n0\n14\n`);
  });

  test('a detached job that reads withheld input fails, and others do not', async () => {
    const script = `mkdir -p ~/reader; cd ~/reader; seq 3 >../in
      outcome() { dshctl wait $("$@" 2>/dev/null) >/dev/null 2>&1 && echo ok || echo failed; }
      for options in '--detach -H h1' '--detach -H h2' '--detach=h2 --no-mount'; do
        echo $(outcome dsh $options sort <../in; outcome dsh $options cat /dev/stdin <../in
          outcome dsh -n $options sort <../in; outcome dsh $options sort </dev/null
          while read n; do outcome dsh $options echo $n; done <../in)
      done
      outcome dsh --detach -H h1 dsh -H h2 sort <../in`;
    expect(await lab.check(script)).toBe(`${'failed failed ok ok ok ok ok\n'.repeat(3)}failed`);
  });
}
