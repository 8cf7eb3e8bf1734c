/** Creates a cluster from the nodes of a Slurm job. */
import { hostname } from 'node:os';
import type { Readable } from 'node:stream';
import { execa } from 'execa';
import { listLoginMethods } from '../../ssh/ssh-config.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import { remoteArgv } from '../../ssh/remote-shell.ts';
import { exitError, dshctlStatuses } from '../../cli/exit-status.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import type { Host } from '../../ssh/remote-command.ts';
import { RESPONSE_PREFIX } from '../setup/protocol.ts';

interface SlurmJob {
  /** The local node's name. */
  readonly localName: string;
  /** The job's nodes, each as `slurm:JOB@NODE`. */
  readonly destinations: readonly string[];
}

/**
 * Returns the Slurm job in which dshctl is running, if any. Returns undefined for root, because a
 * system-wide cluster must outlive any Slurm job. Also returns undefined inside a job of dsh's own
 * Slurm emulation, dsh-slurm, which sets DSH_SLURM_JOB.
 */
export async function findSlurmJob(environment: NodeJS.ProcessEnv): Promise<SlurmJob | undefined> {
  const { SLURM_JOB_ID: id, SLURM_JOB_NODELIST: hostlist } = environment;
  if (!id || !hostlist || environment['DSH_SLURM_JOB'] || process.getuid!() === 0) return undefined;

  // Expand Slurm's hostlist syntax, such as `node[1-3,7]`.
  const listing = await execa({
    reject: false,
    cleanup: false,
  })`scontrol show hostnames ${hostlist}`;
  const nodes = listing.failed ? [] : listing.stdout.split('\n').filter(Boolean);
  if (nodes.length === 0) {
    const reason = listing.stderr || listing.originalMessage;
    throw exitError(`cannot list the nodes of the job: ${reason}`, dshctlStatuses.failure);
  }

  const localName = environment['SLURMD_NODENAME'] ?? hostname();
  if (!nodes.includes(localName)) {
    const fix = `run dshctl up on one of them: srun --overlap --pty -w ${nodes[0]} $SHELL`;
    throw exitError(`${localName} is not a node of job ${id}; ${fix}`, dshctlStatuses.usage);
  }
  return { localName, destinations: nodes.map((node) => `slurm:${id}@${node}`) };
}

/**
 * Runs the setup program (`../setup/main.ts`) as a Slurm job step, and returns the step's output as
 * soon as the output contains the response. The step then keeps running, because Slurm kills dshd
 * when the step that started dshd exits. The local node also uses a job step.
 *
 * @throws If the step exits or times out before it responds.
 */
export async function startSlurmStep(
  { destination }: Host,
  { timeoutMs }: RemoteShell,
  command: string,
  input: string,
): Promise<string> {
  const [method] = await listLoginMethods([], destination, process.env);
  const [program, ...args] = remoteArgv([], destination, command, method);
  const step = execa(program, args, { input, detached: true, all: true, reject: false });
  // execa's own timeout cannot be canceled, and would kill the step later.
  const timer = setTimeout(() => step.kill('SIGKILL'), timeoutMs);
  try {
    const outputOrExit = await Promise.race([readUntilResponse(step.stdout), step]);
    if (typeof outputOrExit === 'string') return outputOrExit;
    const exitReason = outputOrExit.isTerminated
      ? `no response within ${formatDuration(timeoutMs)}`
      : outputOrExit.originalMessage || `exited with status ${outputOrExit.exitCode}`;
    throw new Error(outputOrExit.all?.trim().split('\n').at(-1) || exitReason);
  } finally {
    clearTimeout(timer);
    step.nodeChildProcess.unref();
    step.stdout.destroy();
    step.stderr.destroy();
  }
}

/** Returns the output so far once it contains the response. Never settles if none arrives. */
function readUntilResponse(stdout: Readable): Promise<string> {
  return new Promise((resolve) => {
    let output = '';
    stdout.on('data', (chunk: Buffer) => {
      output += chunk.toString();
      if (output.includes(RESPONSE_PREFIX) && output.endsWith('\n')) resolve(output);
    });
  });
}
