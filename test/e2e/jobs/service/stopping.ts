/** Checks that every way to stop a job takes the termination sequence, and harms no other job. */
import { expect, test } from 'vitest';
import { createTrainer } from '../../../fixtures/trainer.ts';
import type { ServiceLab } from '../fixtures/service-lab.ts';

const ready = 'wait_for has $name old';
const findId = `$(dshctl jobs | awk "/ $name/ { print \\$1 }")`;
const inForeground = (stop: string, options = ''): string =>
  `env --default-signal dsh -H $node ${options} $command & ${ready}; ${stop}; wait $!`;
const detached = (submit: string, stop: string): string =>
  `job=$(${submit}); ${ready}; ${stop}; dshctl wait $job`;

/** Each script runs `$command` on `$node`, stops it, and waits until dsh reports that it has ended. */
const ways = {
  SIGTERM: inForeground('kill $!'),
  SIGHUP: inForeground('kill -HUP $!'),
  'SIGTERM to the process group': `set -m; ${inForeground('kill %%', '--timeout 1h')}`,
  'Ctrl-C': `{ ${ready}; printf '\\3'; wait_for has $name new; } |
    env --default-signal script -qc "exec dsh -H $node --timeout 1h $command" /dev/null`,
  'dshctl kill': inForeground(`dshctl kill ${findId}`),
  'dshctl kill, with job control': `set -m; ${inForeground(`dshctl kill ${findId}`)}`,
  'dshctl kill, detached': detached('detach -H $node $command', 'dshctl kill $job'),
  '--timeout': inForeground(':', '--timeout 8'),
  '--timeout, detached': detached('detach -H $node --timeout 8 $command', ':'),
  scancel: detached('submit -w $node --wrap "exec $command"', 'scancel $job'),
  'scancel, with a step': detached('submit -w $node --wrap "srun $command"', 'scancel $job'),
  'scancel, of srun': `srun -J $name -w $node $command & ${ready}; scancel -n $name; wait $!`,
  'dshctl kill, nested': detached(
    'detach -H h1 --sh "dsh -H $node $command; :"',
    'dshctl kill $job',
  ),
};
const cases = ['h1-train', 'h1-wrapper', 'h2-train', 'h2-wrapper'];

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  test.for(Object.entries(ways))('%s lets a job save its state', async ([, script]) => {
    const { stdout, stderr } = await lab.run(`${createTrainer}
      dsh -H h2 --cpus 0 --sh ': >started; until [ -e stop ]; do sleep 0.2; done' & bystander=$!
      wait_for test -e started
      (for name in ${cases.join(' ')}; do
        node=\${name%-*} command="./\${name#*-} $name"
        { (${script}) >&2; echo $name $(cat $name); } &
      done; wait) | sort
      touch stop; wait $bystander; echo bystander $?`);
    expect(stdout, stderr).toBe(`${cases.map((name) => `${name} new\n`).join('')}bystander 0\n`);
    expect(listTrainers(lab)).toEqual([]);
  });

  for (const node of ['h1', 'h2']) defineGraceTests(lab, node);
}

function defineGraceTests(lab: ServiceLab, node: string): void {
  test(`${node}: dsh says that it waits, the job keeps running, and Ctrl-C kills it`, async () => {
    const { stdout } = await lab.run(`${createTrainer}; touch c.hold
      DSH_GRACE=1h env --default-signal dsh -H ${node} --cpus 1 ./wrapper c 2>log &
      wait_for has c old; kill $!; wait_for test -s log; dshctl jobs | grep -c 'running.*wrapper'
      kill -INT $!; wait $!; echo $?; cat log`);
    expect(stdout).toBe(
      "1\n143\ndsh: waiting up to 3600 s for the command's remaining processes to exit; Ctrl-C kills them\n",
    );
    expect(listTrainers(lab)).toEqual([]);
  });

  test(`${node}: a command survives the signals that it handles, but not a cancellation`, async () => {
    const { stdout } = await lab.run(`name=survivor
      DSH_GRACE=0.1 env --default-signal dsh -H ${node} perl -e '# survivor
        $| = 1; $SIG{$_} = sub { print "@_\\n" } for qw(INT TERM); print "up\\n"; sleep 1 while 1' >log &
      wait_for test -s log
      for signal in TERM INT; do kill -$signal $!; wait_for grep -q $signal log; sleep 0.5; done
      dshctl kill ${findId} && wait $!; echo $?`);
    expect(stdout).toBe('137\n');
  });

  test(`${node}: Ctrl-C also ends background jobs that ignore it, and other sessions`, async () => {
    const { stdout } = await lab.run(`${createTrainer}
      DSH_GRACE=1h env --default-signal dsh -H ${node} --sh 'sleep 1000 & setsid ./train c & wait' &
      wait_for has c old; kill -INT $!; wait $!; echo $? $(cat c)`);
    expect(stdout).toBe('130 new\n');
  });
}

function listTrainers(lab: ServiceLab): string[] {
  return ['h1', 'h2'].flatMap(lab.listLeftovers).filter((each) => /\.\/(train|wrapper)/.test(each));
}
