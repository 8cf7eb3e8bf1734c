/** Implements srun, which runs a step. Outside a job, it first submits an allocation (`../allocation.ts`). */
import { hostname } from 'node:os';
import { formatAttemptName, type JobTask, listTasks } from '../../core/detached/job.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { installationRoot } from '../../installation/installation.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { printLine } from '../../os/streams/print.ts';
import { listProcessTree, readProcess } from '../../os/processes/process-tree.ts';
import { joinAllocation } from '../allocation.ts';
import { callService, findJobDirectory } from '../job.ts';
import { type ParsedOptions, type OptionTable, parseOptions, warnOfIgnored } from '../options.ts';
import { commonOptions } from '../job-options.ts';
import { parseResources } from '../resources.ts';
import { waitForExitStatus, forwardSignals, runStep } from '../step.ts';
import { submitSlurmJob } from '../submission.ts';

const QUEUED_NOTICE_DELAY_MS = 3000;
const RELEASE_TIMEOUT_MS = 10_000;

const optionTable: OptionTable = {
  ...commonOptions,
  supported: `${commonOptions.supported} l|label K|kill-on-bad-exit? pty overlap O|overcommit mpi=`,
  ignored: `${commonOptions.ignored} u|unbuffered exact cpu-bind= cpu_bind= W|wait= E|preserve-env`,
  example: ['Run a command on a GPU', 'srun --gres=gpu:1 nvidia-smi'],
};

/** Runs srun and returns the highest exit status of its tasks. */
export async function srun(args: readonly string[]): Promise<number> {
  const options = parseOptions('srun', optionTable, args);
  if (options.operands.length === 0) throw new Error('no command was given; try srun hostname');
  options.match('mpi', /^none$/, 'none; start MPI programs with mpirun');
  warnOfIgnored('srun', optionTable, options);
  if (!process.env['SLURM_JOB_ID'] || !findJobDirectory()) {
    return runInAllocation(await allocate(options), args);
  }

  await checkStepNodes(options);
  return runStep(options);
}

/** Throws unless --nodelist and --exclude allow the job's only node. */
async function checkStepNodes(options: ParsedOptions): Promise<void> {
  const { only, excluded } = parseResources(options);
  const names = [hostname(), hostname().split('.')[0]];
  if (excluded.length > 0 || only.some((node) => !names.includes(node))) {
    names.push((await callService({ op: 'describe' })).job.tasks[0]!.node);
  }
  if (only.some((node) => !names.includes(node))) {
    throw new Error(`--nodelist: this job has only ${hostname()}`);
  }
  if (excluded.some((node) => names.includes(node))) {
    throw new Error(`--exclude: this job has only ${hostname()}`);
  }
}

/** Implements the internal command that runs an allocation's step on its node. */
export function runAllocationStep(args: readonly string[]): Promise<number> {
  return joinAllocation(() => runStep(parseOptions('srun', optionTable, args)));
}

async function allocate(options: ParsedOptions): Promise<JobTask> {
  const id = String(await submitSlurmJob(options));
  const timer = setTimeout(() => {
    if (!options.has('quiet')) printLine(2, `srun: job ${id} queued and waiting for resources`);
  }, QUEUED_NOTICE_DELAY_MS);
  const [started] = listTasks(await callService({ op: 'wait', ids: [id], until: 'started' }));
  clearTimeout(timer);

  if (started?.task.state === 'running') return started;
  throw new Error(started?.task.result?.message ?? `job ${id} has been canceled`);
}

async function runInAllocation({ job, task }: JobTask, args: readonly string[]): Promise<number> {
  const id = String(job.id);
  const step = [`${installationRoot()}/bin/slurm/dsh-slurm`, '--run', 'step', ...args];
  const dsh = await startProcess([findNativeProgram('dsh'), '-H', task.node!, ...step], {
    env: { ...process.env, DSH_SLURM_JOB: formatAttemptName({ job, task }), DSH_PARENT_JOB: id },
    stdio: 'inherit',
  });
  forwardSignals([dsh]);
  suspendTogetherWithDsh(dsh.pid!);
  const status = await waitForExitStatus(dsh);

  // The job ends with its step. If the step has not reached it, this process's exit cancels it.
  const signal = AbortSignal.timeout(dsh.signalCode ? 0 : RELEASE_TIMEOUT_MS);
  await callService({ op: 'wait', ids: [id], until: 'finished' }, { signal }).catch(() => {});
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
    if (readProcess(dshPid)?.state === 'T') process.kill(process.pid, 'SIGSTOP');
  });
}
