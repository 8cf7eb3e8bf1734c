/** `npm run demo`: simulates three nodes on this system, for a tour or for the user's own command. */
import { randomBytes } from 'node:crypto';
import { tmpdir } from 'node:os';
import { resolve } from 'node:path';
import type { Lab } from '../cluster.ts';
import { shellQuote } from '../configuration.ts';
import { runInForeground } from '../foreground.ts';
import { startLabWithoutSsh } from '../loopback.ts';
import { ports } from '../network.ts';
import { readEnvironment } from '../process-table.ts';
import { writeProcfs } from '../procfs.ts';
import { projectDirectory } from '../project-paths.ts';
import { cleanUpOnSignal } from '../signal-cleanup.ts';
import { destroyLab } from '../teardown.ts';
import { runTour } from './tour.ts';

/**
 * The load of each node. The loads are simulated, because all daemons would otherwise read this
 * system's load, and the nodes would look equally busy.
 */
const loads: Readonly<Record<string, number>> = { alpha: 4, beta: 0, gamma: 0 };

/**
 * Runs `command` and exits with its status, or gives the tour if `command` is empty. Removes the
 * cluster's processes and files afterwards, even after a failure or a signal.
 */
export async function runDemo(command: readonly string[]): Promise<void> {
  // This comes first, because `bootstrap.mjs` may have replaced the user's TMPDIR.
  const directory = resolve(tmpdir(), `dsh-demo-${randomBytes(6).toString('hex')}`);
  restoreUserEnvironment();
  const cleanup = cleanUpOnSignal(() => destroyLab(directory));
  try {
    const lab = await startCluster(directory);
    if (cleanup.isInProgress()) return;
    if (command.length === 0) return await runTour(lab, cleanup);
    cleanup.removeHandlers();
    process.exitCode = await runUserCommand(lab, command);
  } finally {
    await cleanup.finish();
  }
}

/**
 * Undoes what `npm run` has changed, or else the user's project would get dsh's own `tsc` and npm
 * settings. npm is the parent process, because the script in package.json uses `exec`.
 */
function restoreUserEnvironment(): void {
  const { INIT_CWD, npm_lifecycle_event } = process.env;
  if (npm_lifecycle_event !== 'demo' || INIT_CWD === undefined) return;
  process.chdir(INIT_CWD);
  process.env = readEnvironment(process.ppid);
}

function startCluster(directory: string): Promise<Lab> {
  function createProcfs(host: string): string {
    const path = `${directory}/${host}/proc`;
    writeProcfs(path, { cpus: 2, runnable: loads[host]! });
    return path;
  }
  return startLabWithoutSsh({ hosts: Object.keys(loads), directory, procfs: createProcfs });
}

function runUserCommand(lab: Lab, command: readonly string[]): Promise<number> {
  console.error(`demo: the nodes alpha (local and busy), beta and gamma share this machine's CPUs and files, so nothing is mounted
demo: watch them at http://${lab.host('alpha').address}:${ports.http}/
demo: when ${command[0]} exits, its background processes are killed, and job logs, unfetched results and ${lab.directory} are deleted`);
  const env = {
    ...lab.environment('alpha'),
    DSH_RSH: shellQuote(`${projectDirectory}/tools/lab/demo/remote-shell`),
    DSH_DEMO: lab.directory,
  };
  return runInForeground(command, { env, extendEnv: false });
}
