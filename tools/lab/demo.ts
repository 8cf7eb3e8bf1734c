/**
 * `npm run demo`: starts three daemons on this machine, runs commands through dsh, and distributes a
 * build with dsh-make. It always removes what it has started and written.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import type { Lab } from './cluster.ts';
import { writeProgram } from './demo-program.ts';
import { startEmbeddedLab } from './loopback.ts';
import { endLab } from './teardown.ts';
import { writeProcfs } from './procfs.ts';
import { type CleanUp, cleanUpOnSignal } from './signal-cleanup.ts';

/** With so many functions, each file takes a noticeable part of a second to compile. */
const FUNCTIONS = 150;

/** Simulated, because daemons that all read this machine's load would differ only by noise. */
const loads = { alpha: 4, beta: 0, gamma: 0 };

export async function runDemo(): Promise<void> {
  console.log(introduction);
  const directory = mkdtempSync(join(tmpdir(), 'dsh-demo-'));
  const labDirectory = `${directory}/lab`;
  const end = async (): Promise<void> => {
    await endLab(labDirectory);
    rmSync(directory, { recursive: true, force: true });
  };
  const cleanUp = cleanUpOnSignal(end);
  try {
    const procfs = (host: string): string => `${directory}/proc/${host}`;
    for (const [host, runnable] of Object.entries(loads)) {
      writeProcfs(procfs(host), { cpus: 2, runnable });
    }
    const lab = await startEmbeddedLab({
      hosts: Object.keys(loads),
      directory: labDirectory,
      procfs,
    });
    await show(lab, `${directory}/program`, cleanUp);
  } finally {
    await cleanUp.finish();
  }
  console.log(farewell);
}

const introduction = `This demo simulates a cluster of three nodes on this machine, runs a few commands and a build on it, and
removes everything afterwards. It needs neither root nor ssh. We are on alpha, which pretends to be busy.`;

const farewell = `
The simulated nodes share this machine's CPUs and files, so the demo shows placement, not a speed-up.
Everything is stopped and removed. To set up a cluster of your own machines (docs/guide/install.md):

  make install PREFIX=~/.local
  ~/.local/bin/dshctl up HOST...`;

async function show(lab: Lab, programDirectory: string, cleanUp: CleanUp): Promise<void> {
  async function run(text: string): Promise<void> {
    if (cleanUp.isUnderWay()) throw new Error('interrupted');
    await runShown(lab, text, programDirectory);
  }
  writeProgram(programDirectory, { functions: FUNCTIONS, reportsNodes: true });

  tell('Run a command on the best node; -v prints which one that is.');
  await run('dsh -v echo hello');

  tell('Choose the node yourself. Input, output and exit status are those of the command.');
  await run("printf 'c\\nb\\na\\n' | dsh -v -H beta sort | head -n 2");
  await run("dsh -v -H gamma sh -c 'exit 7'; echo $?");

  tell('Ask why: the node with the lowest cost wins.');
  await run('dsh -vv true');

  tell('Look at the cluster.');
  await run('dshctl status');

  tell(`Build a program of nine files with dsh-make. Its Makefile prints where each one compiles.
# The first ones run here, until dsh-make has seen that they take long enough to move.`);
  await run('dsh-make -s -j3');
  await run('./program');
}

function tell(text: string): void {
  console.log(`\n# ${text}`);
}

/** Shows a command line, then its stdout and stderr in the order in which they arrive. */
async function runShown(lab: Lab, text: string, directory: string): Promise<void> {
  console.log(`$ ${text}`);
  await execa('sh', ['-c', text], {
    cwd: directory,
    env: { ...lab.environment('alpha'), HOSTNAME: 'alpha' },
    extendEnv: false,
    stdio: ['ignore', 'inherit', 1],
    // ^C goes only to the demo, which then ends everything that runs on its lab.
    detached: true,
  });
}
