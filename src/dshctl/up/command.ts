/** `dshctl up`: makes a cluster of this machine and others, or adds others to it. */
import { randomBytes, randomInt } from 'node:crypto';
import { createCommand, exitStatuses, readShell, shellOptions } from '../command.ts';
import { describeFindings, examine } from '../doctor/examine.ts';
import { print } from '../output.ts';
import { findOwnName, listMembers, readOwnCluster } from './cluster.ts';
import { findSlurmJob } from './scripts.ts';
import { bringUp, describeResults } from './steps.ts';

export const command = createCommand({
  options: [
    { name: 'name', value: 'NODE', help: 'use NODE as the name of this host (default: host name)' },
    { name: 'dry-run', short: 'n', help: 'look at all hosts and print what up would do' },
    ...shellOptions,
  ],
  notes: `Copies dsh to the other hosts by ssh, starts a daemon on each, and runs dshctl
doctor. The hosts need sshd, FUSE and user namespaces (see man dsh). As root,
the cluster is for all users and starts again at boot. Otherwise it is yours
alone, until dshctl down or a reboot. Repeat it to add hosts, or after an error.

Without HOST, the first call makes a cluster of this machine alone. In a job of
Slurm it takes the nodes of the job, until the job ends.`,
  async run({ values, words }) {
    const shell = readShell(values, 120_000);
    const { cluster, key } = readOwnCluster();
    const job = words.length === 0 && cluster === '' ? findSlurmJob(process.env) : undefined;
    const ownName = values.name ?? job?.own ?? findOwnName(cluster);
    const hosts = listMembers(job?.destinations ?? words, ownName, cluster);
    const isDryRun = values['dry-run'];
    const results = await bringUp({ hosts, shell, cluster, key: key || makeKey(), isDryRun });
    print(describeResults(results));
    const done = results.filter(({ isDone }) => isDone).map(({ name }) => name);
    const present = hosts.filter(({ name }) => done.includes(name));
    if (!isDryRun && !present.every(({ isHere }) => isHere)) {
      print(describeFindings(await examine(present, shell), present.length));
    }
    if (!isDryRun && hosts.length === 1 && done.length === 1) print(ALONE);
    return done.length === results.length ? exitStatuses.done : exitStatuses.failed;
  },
});

const ALONE = `Commands take turns here with dsh --wait --cpus N COMMAND, and those of coding agents
after dshctl gate. To add a machine: dshctl up HOST
`;

/** The same format as `dshd keygen` prints. */
function makeKey(): string {
  return `${randomInt(1, 256)} ${randomBytes(32).toString('hex')}\n`;
}
