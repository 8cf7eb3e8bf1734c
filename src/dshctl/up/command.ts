/** Implements `dshctl up`, which creates a cluster or adds hosts to it. */
import { randomBytes, randomInt } from 'node:crypto';
import { exitStatuses } from '../exit-status.ts';
import { resolveRemoteShell, type ShellOptions } from '../remote-shell.ts';
import { formatFindings, diagnose } from '../doctor/diagnose.ts';
import { print, printJson } from '../output.ts';
import { findLocalName, listMembers, readClusterFiles } from './cluster-files.ts';
import { findSlurmJob } from './slurm.ts';
import { bringUp, formatResults } from './steps.ts';

interface UpOptions extends ShellOptions {
  readonly name?: string;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

/**
 * Sets up the hosts and runs the checks of `dshctl doctor` on them. Returns 1 if any host failed.
 */
export async function up(destinations: readonly string[], options: UpOptions): Promise<number> {
  const shell = resolveRemoteShell(options);
  const { cluster, key } = readClusterFiles();
  const slurmJob =
    destinations.length === 0 && cluster === '' ? await findSlurmJob(process.env) : undefined;
  const localName = options.name ?? slurmJob?.localName ?? findLocalName(cluster);
  const hosts = listMembers(slurmJob?.destinations ?? destinations, localName, cluster);
  const isDryRun = options.dryRun ?? false;
  const results = await bringUp({ hosts, shell, cluster, key: key || generateKey(), isDryRun });
  if (!options.json) print(formatResults(results));
  const succeededNames = results.filter(({ isDone }) => isDone).map(({ name }) => name);
  const succeeded = hosts.filter(({ name }) => succeededNames.includes(name));
  const shouldDiagnose = !isDryRun && succeeded.some(({ isLocal }) => !isLocal);
  const findings = shouldDiagnose ? await diagnose(succeeded, shell) : [];
  if (options.json) printJson({ hosts: results, findings });
  else if (shouldDiagnose) print(formatFindings(findings, succeeded.length));
  else if (!isDryRun && hosts.length === 1 && succeededNames.length === 1) print(SINGLE_NODE_HINT);
  return succeededNames.length === results.length ? exitStatuses.success : exitStatuses.failure;
}

const SINGLE_NODE_HINT = `Queue commands on this node with dsh --wait --cpus N COMMAND, and the builds of
coding agents with dshctl shims agents. To add a node: dshctl up HOST
`;

/** Returns a new cluster key in the format of `dshd keygen`. */
function generateKey(): string {
  return `${randomInt(1, 256)} ${randomBytes(32).toString('hex')}\n`;
}
