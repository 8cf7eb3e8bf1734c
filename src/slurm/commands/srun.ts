/** srun: in a job it runs a step there. Elsewhere it is a dsh in the foreground, which runs the step on its node. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { basename } from 'node:path';
import { findDsh } from '../../node/detached.ts';
import { readOptions } from '../options.ts';
import { ownProgram } from '../requests.ts';
import { commonOptions, listDshOptions, NO_WHOLE_NODES, readResources } from '../resources.ts';
import { takeNumbers } from '../spool.ts';
import { awaitStatus, passSignals, runStep } from '../step.ts';
import { variablesOfCall, withPrefix } from '../surroundings.ts';

const options = {
  ...commonOptions,
  known: `${commonOptions.known} l|label K|kill-on-bad-exit? pty overlap O|overcommit exclusive? mpi=`,
  ignored: `${commonOptions.ignored} u|unbuffered exact cpu-bind= cpu_bind= W|wait= E|preserve-env`,
};

export async function srun(words: readonly string[]): Promise<number> {
  const given = readOptions('srun', options, words);
  if (given.rest.length === 0) throw new Error('no command was given; try srun hostname');
  given.read('mpi', (text) => /^none$/.exec(text)?.[0], 'none; start MPI programs with mpirun');
  if (process.env['DSH_SLURM_RUN'] && process.env['SLURM_JOB_ID']) return runStep(given);
  if (given.has('exclusive')) throw new Error(`--exclusive: ${NO_WHOLE_NODES}`);
  const resources = readResources(given);
  const id = takeNumbers(1);
  const env = {
    ...variablesOfCall(given.get('job-name') ?? basename(given.rest[0]!), resources),
    ...withPrefix({ JOB_ID: id, JOBID: id }),
    DSH_SLURM_RUN: randomUUID(),
  };
  const ofDsh = [...(await listDshOptions(resources, env)), ...(given.has('quiet') ? ['-q'] : [])];
  const dsh = spawn(findDsh(), [...ofDsh, ...ownProgram, 'srun', ...words], {
    env,
    stdio: 'inherit',
  });
  passSignals([dsh]);
  return awaitStatus(dsh);
}
