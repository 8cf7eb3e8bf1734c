/** srun: in a job it runs a step there. Elsewhere it is a dsh in the foreground, which runs the step on its node. */
import { spawn } from 'node:child_process';
import { hostname } from 'node:os';
import { findNativeProgram } from '../../system/native-programs.ts';
import { findTree, readProcess } from '../../system/process-tree.ts';
import { listRuns } from '../job.ts';
import { type Given, type OptionLists, readOptions } from '../options.ts';
import { ask, isOnSubmitHost, ownProgram } from '../scheduler-requests.ts';
import { commonOptions, listDshOptions, NO_WHOLE_NODES, readResources } from '../resources.ts';
import { readJob, readOwnJob } from '../spool.ts';
import { awaitStatus, passSignals, runStep } from '../step.ts';
import { variablesOfCall, variablesOfRun } from '../environment.ts';
import { readSubmission } from './sbatch.ts';

const options: OptionLists = {
  ...commonOptions,
  known: `${commonOptions.known} l|label K|kill-on-bad-exit? pty overlap O|overcommit exclusive? mpi=`,
  ignored: `${commonOptions.ignored} u|unbuffered exact cpu-bind= cpu_bind= W|wait= E|preserve-env`,
  example: ['Run a command on a GPU', 'srun --gres=gpu:1 nvidia-smi'],
};

export async function srun(words: readonly string[]): Promise<number> {
  const given = readOptions('srun', options, words);
  if (given.rest.length === 0) throw new Error('no command was given; try srun hostname');
  given.read('mpi', (text) => /^none$/.exec(text)?.[0], 'none; start MPI programs with mpirun');
  const job = process.env['SLURM_JOB_ID'] ? readOwnJob() : undefined;
  if (!job) return runJob(given, words);
  if (job.caller && job.runs[0]!.state === 'PENDING')
    await ask({ type: 'started', id: job.id, node: hostname() });
  else if (
    readResources(given).only.some((node) => ![hostname(), ...job.resources.only].includes(node))
  ) {
    throw new Error(`--nodelist: this job has only ${hostname()}`);
  }
  return runStep(given);
}

async function runJob(given: Given, words: readonly string[]): Promise<number> {
  if (given.has('exclusive')) throw new Error(`--exclusive: ${NO_WHOLE_NODES}`);
  if (!isOnSubmitHost) throw new Error('a job can start another one only with sbatch');
  const submission = { ...readSubmission(given), caller: readProcess(String(process.pid))[0] };
  const environment = variablesOfCall(submission.name, submission.resources);
  const ofDsh = [
    ...(await listDshOptions(submission.resources, environment)),
    ...(given.has('quiet') ? ['-q'] : []),
  ];
  const id = await ask({ type: 'submit', submission, script: '', environment });
  const each = listRuns([readJob(id)!])[0]!;
  const dsh = spawn(findNativeProgram('dsh'), [...ofDsh, ...ownProgram, 'srun', ...words], {
    env: { ...environment, ...variablesOfRun(each), DSH_SLURM_RUN: each.run.token },
    stdio: 'inherit',
  });
  passSignals([dsh]);
  stopWith(dsh.pid!);
  const status = await awaitStatus(dsh);
  await ask({ type: 'ended', id, status });
  return status;
}

/** ^Z may be meant for a shell on the node. So this process stops only if dsh does, or if the step runs here below dsh. */
function stopWith(pid: number): void {
  process.on('SIGTSTP', () => {
    if (findTree(pid).length > 1) process.kill(process.pid, 'SIGSTOP');
  });
  process.on('SIGCHLD', () => {
    if (readProcess(String(pid))[0]?.isStopped) process.kill(process.pid, 'SIGSTOP');
  });
}
