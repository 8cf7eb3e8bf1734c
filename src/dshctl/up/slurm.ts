/** Creates a cluster from the nodes of a Slurm job. */
import { hostname } from 'node:os';
import { execa } from 'execa';
import { formatDuration } from '../../core/text/quantity.ts';
import { remoteWords } from '../../system/remote-shell.ts';
import { exitStatuses, failure, type RemoteShell } from '../exit-status.ts';
import type { Host } from '../remote-command.ts';
import { RESPONSE_PREFIX } from './setup/protocol.ts';

interface SlurmJob {
  /** This node's name. */
  readonly own: string;
  readonly destinations: readonly string[];
}

/** The job in which this command runs, if it does. Root's cluster outlives jobs, so it is not for them. */
export async function findSlurmJob(environment: NodeJS.ProcessEnv): Promise<SlurmJob | undefined> {
  const { SLURM_JOB_ID: id, SLURM_JOB_NODELIST: list } = environment;
  if (!id || !list || environment['DSH_SLURM_SPOOL'] || process.getuid!() === 0) return undefined;
  // Slurm abbreviates: `node[1-3,7]`.
  const listing = await execa({ reject: false, cleanup: false })`scontrol show hostnames ${list}`;
  const nodes = listing.failed ? [] : listing.stdout.split('\n').filter(Boolean);
  if (nodes.length === 0) {
    const reason = listing.stderr || listing.originalMessage;
    throw failure(`cannot list the nodes of the job: ${reason}`, exitStatuses.failed);
  }
  const own = environment['SLURMD_NODENAME'] ?? hostname();
  if (!nodes.includes(own)) {
    const fix = `run dshctl up on one of them: srun --overlap --pty -w ${nodes[0]} $SHELL`;
    throw failure(`${own} is not a node of job ${id}; ${fix}`, exitStatuses.misuse);
  }
  return { own, destinations: nodes.map((node) => `slurm:${id}@${node}`) };
}

/**
 * Runs the service program as a job step, and returns its response line. The step keeps running after
 * that, even on the local node, because Slurm kills dshd with the step that started it. Throws an Error of
 * one line.
 */
export async function startSlurmStep(
  { destination }: Host,
  { deadlineMs }: RemoteShell,
  command: string,
  input: string,
): Promise<string> {
  const [program, ...args] = remoteWords([], destination, command);
  const step = execa(program, args, { input, detached: true, all: true, reject: false });
  // execa's own timeout cannot be cancelled, and would kill the step later.
  const timer = setTimeout(() => step.kill('SIGKILL'), deadlineMs);
  try {
    let output = '';
    const responded = new Promise<string>((resolve) => {
      step.stdout.on('data', (chunk: Buffer) => {
        output += chunk.toString();
        if (output.includes(RESPONSE_PREFIX) && output.endsWith('\n')) resolve(output);
      });
    });
    const first = await Promise.race([responded, step]);
    if (typeof first === 'string') return first;
    const exit = first.isTerminated
      ? `no answer within ${formatDuration(deadlineMs)}`
      : first.originalMessage || `it ended with status ${first.exitCode}`;
    throw new Error(first.all?.trim().split('\n').at(-1) || exit);
  } finally {
    clearTimeout(timer);
    step.unref();
    step.stdout.destroy();
    step.stderr.destroy();
  }
}
