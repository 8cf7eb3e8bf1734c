/**
 * Implements srun. Inside a job, srun runs a step. Outside a job, it submits a _foreground job_:
 * the job is recorded like a batch job, but srun itself invokes dsh and waits for dsh to exit. dsh
 * runs srun again on the chosen node. That second srun is inside the job, so it runs the step.
 */
import { spawn } from 'node:child_process';
import { hostname } from 'node:os';
import { findNativeProgram } from '../../system/native-programs.ts';
import { listProcessTree, readProcess } from '../../system/process-tree.ts';
import { listRuns } from '../job.ts';
import { type ParsedOptions, type OptionTable, parseOptions } from '../options.ts';
import { sendRequest, isOnSubmittingNode, selfArgv } from '../scheduler-requests.ts';
import {
  commonOptions,
  toDshOptions,
  NO_WHOLE_NODES_MESSAGE,
  parseResources,
} from '../resources.ts';
import { readJob, readEnclosingJob } from '../spool.ts';
import { waitForExitStatus, forwardSignals, runStep } from '../step.ts';
import { submissionEnvironment, jobIdentityEnvironment } from '../environment.ts';
import { parseSubmission } from './sbatch.ts';

const optionTable: OptionTable = {
  ...commonOptions,
  supported: `${commonOptions.supported} l|label K|kill-on-bad-exit? pty overlap O|overcommit exclusive? mpi=`,
  ignored: `${commonOptions.ignored} u|unbuffered exact cpu-bind= cpu_bind= W|wait= E|preserve-env`,
  example: ['Run a command on a GPU', 'srun --gres=gpu:1 nvidia-smi'],
};

/** Runs srun and returns the highest exit status of its tasks. */
export async function srun(args: readonly string[]): Promise<number> {
  const options = parseOptions('srun', optionTable, args);
  if (options.operands.length === 0) throw new Error('no command was given; try srun hostname');
  options.read('mpi', (text) => /^none$/.exec(text)?.[0], 'none; start MPI programs with mpirun');
  const job = process.env['SLURM_JOB_ID'] ? readEnclosingJob() : undefined;
  if (!job) return runForegroundJob(options, args);
  if (job.foregroundSrun && job.runs[0]!.state === 'PENDING')
    await sendRequest({ type: 'started', id: job.id, node: hostname() });
  else if (
    parseResources(options).only.some((node) => ![hostname(), ...job.resources.only].includes(node))
  ) {
    throw new Error(`--nodelist: this job has only ${hostname()}`);
  }
  return runStep(options);
}

async function runForegroundJob(options: ParsedOptions, args: readonly string[]): Promise<number> {
  if (options.has('exclusive')) throw new Error(`--exclusive: ${NO_WHOLE_NODES_MESSAGE}`);
  if (!isOnSubmittingNode) throw new Error('use sbatch to start a job from inside another job');
  const submission = {
    ...parseSubmission(options),
    foregroundSrun: readProcess(String(process.pid))[0],
  };
  const environment = submissionEnvironment(submission.name, submission.resources);
  const dshOptions = [
    ...(await toDshOptions(submission.resources, environment)),
    ...(options.has('quiet') ? ['-q'] : []),
  ];
  const id = await sendRequest({ type: 'submit', submission, script: '', environment });
  const jobRun = listRuns([readJob(id)!])[0]!;
  const dsh = spawn(findNativeProgram('dsh'), [...dshOptions, ...selfArgv, 'srun', ...args], {
    env: { ...environment, ...jobIdentityEnvironment(jobRun), DSH_SLURM_RUN: jobRun.run.token },
    stdio: 'inherit',
  });
  forwardSignals([dsh]);
  suspendTogetherWithDsh(dsh.pid!);
  const status = await waitForExitStatus(dsh);
  await sendRequest({ type: 'exited', id, status });
  return status;
}

/**
 * Arranges for this process to stop when ^Z suspends the job. This process must not stop on every
 * ^Z, because the keystroke may be meant for a shell on the remote node. It stops only if its
 * child, dsh, has stopped, or if the step runs on the local node as a child of dsh.
 */
function suspendTogetherWithDsh(dshPid: number): void {
  process.on('SIGTSTP', () => {
    if (listProcessTree(dshPid).length > 1) process.kill(process.pid, 'SIGSTOP');
  });
  process.on('SIGCHLD', () => {
    if (readProcess(String(dshPid))[0]?.isStopped) process.kill(process.pid, 'SIGSTOP');
  });
}
