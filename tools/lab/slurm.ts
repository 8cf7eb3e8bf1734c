/** Slurm in a lab in namespaces: its controller on h1, and a slurmd on each of the nodes. */
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Lab } from './cluster.ts';
import { waitUntil } from './wait.ts';

const SLOTS = 8;
const READY_MS = 120_000;
const ATTEMPT_MS = 15_000;

/** Returns SLURM_CONF for its commands. All its processes end with the lab. */
export async function startSlurm(lab: Lab, nodes: readonly string[]): Promise<string> {
  const directory = `${lab.directory}/slurm`;
  for (const name of ['state', ...nodes]) mkdirSync(`${directory}/${name}`, { recursive: true });
  const file = `${directory}/slurm.conf`;
  writeFileSync(file, configuration(lab, directory, nodes));
  const options = { environment: { SLURM_CONF: file }, directory };
  await lab.runFrom('h1', ['slurmctld', '-i', '-L', `${directory}/slurmctld.log`], options);
  for (const node of nodes) await lab.runFrom(node, ['slurmd', '-N', node], options);
  await waitUntil(
    'slurm to run a command',
    async () => {
      // A call that waits for nodes which register later may wait long.
      const words = ['srun', '--immediate=5', `-N${nodes.length}`, 'true'];
      const { status } = await lab.runFrom('h1', words, { ...options, deadlineMs: ATTEMPT_MS });
      return status === 0;
    },
    READY_MS,
  );
  return file;
}

/**
 * No munge: the lab has one user, and its packets reach nobody else. The number of CPUs is made up,
 * so that Slurm runs as many jobs at a time as the others.
 */
function configuration(lab: Lab, directory: string, nodes: readonly string[]): string {
  const controller = lab.host('h1').address;
  const lines = {
    ClusterName: 'bench',
    SlurmctldHost: `h1(${controller})`,
    SlurmUser: 'root',
    AuthType: 'auth/none',
    CredType: 'cred/none',
    ProctrackType: 'proctrack/linuxproc',
    TaskPlugin: 'task/none',
    SelectType: 'select/cons_tres',
    SelectTypeParameters: 'CR_Core',
    SlurmdParameters: 'config_overrides',
    MpiDefault: 'none',
    ReturnToService: '2',
    StateSaveLocation: `${directory}/state`,
    SlurmdSpoolDir: `${directory}/%n`,
    SlurmdPidFile: `${directory}/%n.pid`,
    SlurmctldPidFile: `${directory}/slurmctld.pid`,
    SlurmdLogFile: `${directory}/%n.log`,
    SchedulerParameters: 'sched_min_interval=0,defer_batch=no',
  };
  return [
    ...Object.entries(lines).map(([name, value]) => `${name}=${value}`),
    ...nodes.map(
      (node) => `NodeName=${node} NodeAddr=${lab.host(node).address} CPUs=${SLOTS} State=UNKNOWN`,
    ),
    `PartitionName=all Nodes=${nodes.join(',')} Default=YES MaxTime=INFINITE State=UP`,
    '',
  ].join('\n');
}
