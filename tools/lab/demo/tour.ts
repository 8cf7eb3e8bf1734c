/** The demo's tour, which runs a few commands through dsh, and distributes a build with dsh-make. */
import { execa } from 'execa';
import type { Lab } from '../cluster.ts';
import { shellQuote } from '../configuration.ts';
import { projectDirectory } from '../project-paths.ts';
import type { Cleanup } from '../signal-cleanup.ts';
import { writeProgram } from './program.ts';

/**
 * The number of extra functions in each source file, which makes the file take a noticeable
 * fraction of a second to compile.
 */
const PADDING_FUNCTIONS = 150;

/**
 * Prints and runs the tour's commands on the node alpha.
 *
 * @throws If a command fails, runs locally although it should not, or cleanup begins.
 */
export async function runTour(lab: Lab, cleanup: Cleanup): Promise<void> {
  console.log(introduction);
  await runSteps(lab, `${lab.directory}/program`, cleanup);
  console.log(conclusion);
}

const introduction = `This demo simulates a cluster of three nodes on this machine, runs a few commands and a build on it, and
removes everything afterwards. It needs neither root nor ssh. The local node is alpha, which reports a high load.`;

const conclusion = `
The simulated nodes share this machine's CPUs and files, so the demo shows placement, not a speed-up.
To try your own work on them, run this in your project, with bash or any other command:

  npm -s --prefix ${shellQuote(projectDirectory)} run demo -- bash

To use your own machines, run this in the clone, with ~/.local/bin in your PATH:

  npm pack
  npm install -g --prefix ~/.local ./dsh-cluster-${DSH_VERSION}.tgz
  dshctl trust HOST
  dsh -H HOST hostname
  dshctl up HOST...`;

async function runSteps(lab: Lab, programDirectory: string, cleanup: Cleanup): Promise<void> {
  /** Runs a step, and throws unless it succeeds and its output shows what the step is about. */
  async function run(commandLine: string, expectedOutput: RegExp): Promise<void> {
    if (cleanup.isInProgress()) throw new Error('interrupted');
    const { failed, stdout } = await echoAndRun(lab, commandLine, programDirectory);
    if (!failed && expectedOutput.test(stdout)) return;
    const problem = failed ? 'failed' : 'did not work on the remote nodes';
    throw new Error(`the demo's step \`${commandLine}\` ${problem}; see its output above`);
  }
  writeProgram(programDirectory, { paddingFunctions: PADDING_FUNCTIONS, printsNodeNames: true });

  printComment('Run a command on the least loaded node. -v prints its name.');
  await run('dsh -v echo hello', /^dsh: (beta|gamma)$/m);

  printComment('Choose the node yourself. Input, output and the exit status are passed through.');
  await run("printf 'c\\nb\\na\\n' | dsh -v -H beta sort | head -n 2", /^a\nb$/m);
  await run("dsh -v -H gamma sh -c 'exit 7'; echo $?", /^7$/m);

  printComment('Explain the placement: the node with the lowest cost wins.');
  await run('dsh -vv true', /^dsh: (beta|gamma)$/m);

  printComment('Show the state of the cluster.');
  await run('dshctl status', /gamma/);

  printComment(`Build a program of nine files with dsh-make. Its Makefile prints where each file is compiled.
# The first compiles run locally, until dsh-make has learned that they take long enough to distribute.`);
  await run('dsh-make -s -j3', /^(beta|gamma) compiled /m);
  await run('./program', /linked together/);
}

function printComment(text: string): void {
  console.log(`\n# ${text}`);
}

/** Prints a command line and runs it. Both of its outputs are shown, and captured as `stdout`. */
function echoAndRun(lab: Lab, commandLine: string, directory: string) {
  console.log(`$ ${commandLine}`);
  // One pipe for both streams keeps their order.
  return execa('sh', ['-c', `exec 2>&1; ${commandLine}`], {
    cwd: directory,
    env: { ...lab.environment('alpha'), SSH_CONNECTION: '127.0.0.1 0 alpha 0' },
    extendEnv: false,
    stdio: ['ignore', ['pipe', 'inherit'], 'ignore'],
    reject: false,
    // ^C must reach only the demo process, which then kills all of the lab's processes.
    detached: true,
  });
}
