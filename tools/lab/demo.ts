/**
 * `npm run demo`: starts three daemons on this system, runs commands through dsh, and distributes
 * a build with dsh-make.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import type { Lab } from './cluster.ts';
import { writeProgram } from './demo-program.ts';
import { startLabWithoutSsh } from './loopback.ts';
import { destroyLab } from './teardown.ts';
import { writeProcfs } from './procfs.ts';
import { type Cleanup, cleanUpOnSignal } from './signal-cleanup.ts';

/**
 * The number of extra functions in each source file, which makes the file take a noticeable
 * fraction of a second to compile.
 */
const PADDING_FUNCTIONS = 150;

/**
 * The load of each node. The loads are simulated, because all daemons would otherwise read this
 * system's load, and the nodes would look equally busy.
 */
const loads = { alpha: 4, beta: 0, gamma: 0 };

/** Runs the demo. Removes its processes and files afterwards, even after a failure or a signal. */
export async function runDemo(): Promise<void> {
  console.log(introduction);
  const directory = mkdtempSync(join(tmpdir(), 'dsh-demo-'));
  const labDirectory = `${directory}/lab`;
  const removeAll = async (): Promise<void> => {
    await destroyLab(labDirectory);
    rmSync(directory, { recursive: true, force: true });
  };
  const cleanup = cleanUpOnSignal(removeAll);
  try {
    const procfs = (host: string): string => `${directory}/proc/${host}`;
    for (const [host, runnable] of Object.entries(loads)) {
      writeProcfs(procfs(host), { cpus: 2, runnable });
    }
    const lab = await startLabWithoutSsh({
      hosts: Object.keys(loads),
      directory: labDirectory,
      procfs,
    });
    await runSteps(lab, `${directory}/program`, cleanup);
  } finally {
    await cleanup.finish();
  }
  console.log(conclusion);
}

const introduction = `This demo simulates a cluster of three nodes on this machine, runs a few commands and a build on it, and
removes everything afterwards. It needs neither root nor ssh. The local node is alpha, which reports a high load.`;

const conclusion = `
The simulated nodes share this machine's CPUs and files, so the demo shows placement, not a speed-up.
Everything is stopped and removed. To use your own machines (docs/guide/install.md):

  make install PREFIX=~/.local
  ~/.local/bin/dsh -H HOST hostname
  ~/.local/bin/dshctl up HOST...`;

async function runSteps(lab: Lab, programDirectory: string, cleanup: Cleanup): Promise<void> {
  async function run(commandLine: string): Promise<void> {
    if (cleanup.isInProgress()) throw new Error('interrupted');
    await echoAndRun(lab, commandLine, programDirectory);
  }
  writeProgram(programDirectory, { paddingFunctions: PADDING_FUNCTIONS, printsNodeNames: true });

  printComment('Run a command on the least loaded node. -v prints its name.');
  await run('dsh -v echo hello');

  printComment('Choose the node yourself. Input, output and the exit status are passed through.');
  await run("printf 'c\\nb\\na\\n' | dsh -v -H beta sort | head -n 2");
  await run("dsh -v -H gamma sh -c 'exit 7'; echo $?");

  printComment('Explain the placement: the node with the lowest cost wins.');
  await run('dsh -vv true');

  printComment('Show the state of the cluster.');
  await run('dshctl status');

  printComment(`Build a program of nine files with dsh-make. Its Makefile prints where each file is compiled.
# The first compiles run locally, until dsh-make has learned that they take long enough to distribute.`);
  await run('dsh-make -s -j3');
  await run('./program');
}

function printComment(text: string): void {
  console.log(`\n# ${text}`);
}

/** Prints a command line and runs it, with stdout and stderr interleaved in order of arrival. */
async function echoAndRun(lab: Lab, commandLine: string, directory: string): Promise<void> {
  console.log(`$ ${commandLine}`);
  await execa('sh', ['-c', commandLine], {
    cwd: directory,
    env: { ...lab.environment('alpha'), SSH_CONNECTION: '127.0.0.1 0 alpha 0' },
    extendEnv: false,
    stdio: ['ignore', 'inherit', 1],
    // ^C must reach only the demo process, which then kills all of the lab's processes.
    detached: true,
  });
}
