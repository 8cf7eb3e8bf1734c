/** Checks that every way to stop a job takes the termination sequence, and harms no other job. */
import { execSync } from 'node:child_process';
import { beforeAll, expect, test } from 'vitest';
import { attachDirectory } from '../../../../tools/lab/attach-directory.ts';
import { createTrainer, createWorkerTrainer } from '../../../fixtures/trainer.ts';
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
  '--timeout': inForeground(':', '--timeout 12'),
  '--timeout, detached': detached('detach -H $node --timeout 12 $command', ':'),
  scancel: detached('submit -w $node --wrap "exec $command"', 'scancel $job'),
  'scancel, with a step': detached('submit -w $node --wrap "srun $command"', 'scancel $job'),
  'scancel, of srun': `srun -J $name -w $node $command & ${ready}; scancel -n $name; wait $!`,
  'dshctl kill, nested': detached(
    'detach -H h1 --sh "dsh -H $node $command; :"',
    'dshctl kill $job',
  ),
};
type Way = keyof typeof ways;

/** Scripts around `fit`, which needs its workers. Each is followed by a line that must not run. */
const wrappers = {
  workers: 'exec ./fit $1',
  pipeline: './fit $1 2>&1 | tee $1.log',
  exit_trap: 'trap "echo cleanup" EXIT; ./fit $1 | tee $1.log',
  term_trap: 'trap "exit 1" TERM; ./fit $1 | tee $1.log',
  capturer: 'trap "exit 1" TERM; output=$(./fit $1 4 >/dev/null; :)',
  nested_pipeline: 'dsh -H $(hostname) --timeout 1h ./fit $1 3 | tee $1.log',
  forwarder: `trap 'kill $!; wait; exit' TERM; ./fit $1 & wait`,
  npm_run: 'exec node /opt/npm/bin/npm-cli.js run --no-update-notifier fit $1',
  // Most of the half of the default grace period in which it keeps its workers.
  slow_save: './fit $1 22.5 | tee $1.log',
};
const createWrappers = [
  `echo '{ "scripts": { "fit": "./fit" } }' >package.json`,
  ...Object.entries(wrappers).map(
    ([name, line]) =>
      `cat >${name} <<'END'\n#!/bin/bash\n${line}\necho next >>$1\nEND\nchmod +x ${name}`,
  ),
].join('\n');

const allWrappersExcept = (...names: string[]) =>
  Object.keys(wrappers).filter((each) => !names.includes(each));

/** The other ways signal the whole process group, which kills the workers without dsh too. */
const wrappersByWay: [Way, string[]][] = [
  // As without dsh, bash runs no trap while it waits for a foreground command.
  ['SIGTERM', allWrappersExcept('term_trap', 'capturer')],
  ['dshctl kill', allWrappersExcept()],
  ['dshctl kill, with job control', allWrappersExcept()],
  ['dshctl kill, detached', allWrappersExcept()],
  ['dshctl kill, nested', allWrappersExcept()],
  ['--timeout', allWrappersExcept()],
  ['scancel', allWrappersExcept()],
  ['scancel, with a step', ['workers', 'pipeline']],
];

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  beforeAll(() => {
    const npm = execSync('realpath "$(command -v npm)"', { encoding: 'utf8' });
    attachDirectory(lab.host('h1'), npm.replace(/\/bin\/[^/]*$/, ''), '/opt/npm');
  });

  test.for(Object.keys(ways) as Way[])('%s lets a job save its state', (way) =>
    expectSaves(lab, way, ['train', 'wrapper']),
  );

  test.for(wrappersByWay)('%s leaves a job its workers and its pipeline', ([way, programs]) =>
    expectSaves(lab, way, programs),
  );

  for (const node of ['h1', 'h2']) defineGraceTests(lab, node);
}

/** Runs each program on the local and on a remote node, beside another job, and stops it. */
async function expectSaves(lab: ServiceLab, way: Way, programs: readonly string[]): Promise<void> {
  // Unlike the other jobs, Slurm's are queued.
  if (way.startsWith('scancel')) await lab.overstateCpus();
  const cases = ['h1', 'h2']
    .flatMap((node) => programs.map((each) => `${node}-${each}`))
    .toSorted();
  const { stdout, stderr } =
    await lab.run(`${createTrainer}; ${createWorkerTrainer}; ${createWrappers}
    dsh -H h2 --cpus 0 --sh ': >started; until [ -e stop ]; do sleep 0.2; done' & bystander=$!
    wait_for test -e started
    (for name in ${cases.join(' ')}; do
      node=\${name%-*} command="./\${name#*-} $name"
      { (${ways[way]}) >&2; echo $name $(cat $name); } &
    done; wait) | sort
    touch stop; wait $bystander; echo bystander $?`);
  expect(stdout, stderr).toBe(`${cases.map((name) => `${name} new\n`).join('')}bystander 0\n`);
  expect(listTrainers(lab)).toEqual([]);
}

function defineGraceTests(lab: ServiceLab, node: string): void {
  test(`${node}: dsh says that it waits, the job keeps running, and Ctrl-C kills it`, async () => {
    const { stdout } = await lab.run(`${createTrainer}; touch c.hold
      DSH_GRACE=1h env --default-signal dsh -H ${node} --cpus 1 ./wrapper c 2>log &
      wait_for has c old; kill $!; wait_for test -s log; dshctl jobs | grep -c 'running.*wrapper'
      kill -INT $!; wait $!; echo $?; cat log`);
    expect(stdout).toBe(
      "1\n143\ndsh: waiting up to 3600 s for the command's remaining processes to exit; to kill them, press Ctrl-C or run dshctl kill -s KILL JOB\n",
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
  return ['h1', 'h2']
    .flatMap(lab.listLeftovers)
    .filter((each) => /\.\/(train|wrapper|fit)/.test(each));
}
