/** Runs the scripts of packaging/up on a host, also as steps of a job in Slurm. */
import { spawn, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { OPEN_OWN_FUNCTION } from '../../core/text/own-directory-shell.ts';
import { quoteForShell } from '../../core/text/shell-words.ts';
import { remoteWords } from '../../node/remote-shell.ts';
import { exitStatuses, failure, type RemoteShell } from '../command.ts';
import { expectSuccess, type Host, type Result, runOn } from '../host.ts';
import { ownRoot } from './installation.ts';

type Variables = Readonly<Record<string, string>>;

/** Runs a script after `common.sh` and lines that set `variables`. */
export function runScript(
  host: Host,
  shell: RemoteShell,
  script: 'look' | 'stop',
  variables: Variables,
): Promise<Result> {
  // Pass the script as input, since all users on the host can see a command's arguments.
  return runOn(host, shell, 'exec sh -s', writeScript(script, variables));
}

function writeScript(script: string, variables: Variables): string {
  const lines = Object.entries(variables).map(
    ([name, value]) => `${name}=${quoteForShell(value)}\n`,
  );
  const texts = ['common', script].map((name) =>
    readFileSync(`${ownRoot()}/packaging/up/${name}.sh`, 'utf8'),
  );
  return [...lines, `${OPEN_OWN_FUNCTION}\n`, ...texts].join('');
}

/** Starts dshd on the host, and returns what the script has done. */
export async function runStart(
  host: Host,
  shell: RemoteShell,
  variables: Variables,
): Promise<string> {
  const isInJob = host.destination.startsWith('slurm:');
  const script = writeScript('start', { ...variables, stays: isInJob ? 'yes' : '' });
  const said = isInJob
    ? await startStep(host, shell, script)
    : expectSuccess(await runOn(host, shell, 'exec sh -s', script));
  return /^dsh-done (.*)$/m.exec(said)?.[1] ?? '';
}

/**
 * Slurm ends the daemon with the step that started it. So the script stays after its last line, on this
 * host as well.
 */
function startStep(
  { destination }: Host,
  { deadlineMs }: RemoteShell,
  script: string,
): Promise<string> {
  const [program, ...words] = remoteWords([], destination, 'exec sh -s');
  const child = spawn(program, words, { detached: true });
  // If srun ends before it has read everything, its own message says why.
  child.stdin.on('error', () => {});
  child.stdin.end(script);
  const timer = setTimeout(() => child.kill('SIGKILL'), deadlineMs);
  return new Promise((resolve, reject) => {
    let said = '';
    const receive = (piece: Buffer): void => {
      said += piece.toString();
      if (!/^dsh-done .*\n/m.test(said)) return;
      clearTimeout(timer);
      child.unref();
      child.stdout.destroy();
      child.stderr.destroy();
      resolve(said);
    };
    child.stdout.on('data', receive);
    child.stderr.on('data', receive);
    child.on('error', reject);
    child.on('close', (status) => {
      clearTimeout(timer);
      const end =
        status === null
          ? `no answer within ${deadlineMs / 1000} s`
          : `it ended with status ${status}`;
      reject(new Error(said.trim().split('\n').at(-1) || end));
    });
  });
}

interface SlurmJob {
  /** This node's name. */
  readonly own: string;
  readonly destinations: readonly string[];
}

/** The job in which this command runs, if it does. Root's cluster outlives jobs, so it is not for them. */
export function findSlurmJob(environment: NodeJS.ProcessEnv): SlurmJob | undefined {
  const { SLURM_JOB_ID: id, SLURM_JOB_NODELIST: list } = environment;
  if (!id || !list || environment['DSH_SLURM_SPOOL'] || process.getuid!() === 0) return undefined;
  // Slurm abbreviates: `node[1-3,7]`.
  const { stdout, stderr, error } = spawnSync('scontrol', ['show', 'hostnames', list], {
    encoding: 'utf8',
  });
  const nodes = stdout?.trim().split('\n').filter(Boolean) ?? [];
  if (nodes.length === 0) {
    const reason = error?.message ?? stderr.trim();
    throw failure(`cannot list the nodes of the job: ${reason}`, exitStatuses.failed);
  }
  const own = environment['SLURMD_NODENAME'] ?? hostname();
  if (!nodes.includes(own)) {
    const fix = `run dshctl up on one of them: srun --overlap --pty -w ${nodes[0]} $SHELL`;
    throw failure(`${own} is not a node of job ${id}; ${fix}`, exitStatuses.misuse);
  }
  return { own, destinations: nodes.map((node) => `slurm:${id}@${node}`) };
}
