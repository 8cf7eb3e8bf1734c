/** `dshctl up`: makes a cluster of this machine and others, or adds others to it. */
import { randomBytes, randomInt } from 'node:crypto';
import { exitStatuses, readShell, type ShellOptions } from '../exit-status.ts';
import { describeFindings, examine } from '../doctor/diagnose.ts';
import { print, printJson } from '../output.ts';
import { findOwnName, listMembers, readOwnCluster } from './cluster-files.ts';
import { findSlurmJob } from './slurm.ts';
import { bringUp, describeResults } from './steps.ts';

interface UpOptions extends ShellOptions {
  readonly name?: string;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

export async function up(destinations: readonly string[], options: UpOptions): Promise<number> {
  const shell = readShell(options);
  const { cluster, key } = readOwnCluster();
  const job =
    destinations.length === 0 && cluster === '' ? await findSlurmJob(process.env) : undefined;
  const ownName = options.name ?? job?.own ?? findOwnName(cluster);
  const hosts = listMembers(job?.destinations ?? destinations, ownName, cluster);
  const isDryRun = options.dryRun ?? false;
  const results = await bringUp({ hosts, shell, cluster, key: key || makeKey(), isDryRun });
  if (!options.json) print(describeResults(results));
  const done = results.filter(({ isDone }) => isDone).map(({ name }) => name);
  const present = hosts.filter(({ name }) => done.includes(name));
  const isChecked = !isDryRun && present.some(({ isHere }) => !isHere);
  const findings = isChecked ? await examine(present, shell) : [];
  if (options.json) printJson({ hosts: results, findings });
  else if (isChecked) print(describeFindings(findings, present.length));
  else if (!isDryRun && hosts.length === 1 && done.length === 1) print(ALONE);
  return done.length === results.length ? exitStatuses.done : exitStatuses.failed;
}

const ALONE = `Commands take turns here with dsh --wait --cpus N COMMAND, and those of coding agents
after dshctl shims agents. To add a machine: dshctl up HOST
`;

/** The same format as `dshd keygen` prints. */
function makeKey(): string {
  return `${randomInt(1, 256)} ${randomBytes(32).toString('hex')}\n`;
}
