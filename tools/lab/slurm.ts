/**
 * Runs a real Slurm in a test cluster of network namespaces (`netns.ts`): the controller on h1, and
 * a slurmd on each compute node.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Lab } from './cluster.ts';
import { waitUntil } from './wait.ts';

/** The number of CPUs that slurm.conf declares for each node. */
const CPUS_PER_NODE = 8;
/** Slurm numbers only GPUs that have a device file. */
const STAND_IN_DEVICES = ['/dev/full', '/dev/null', '/dev/random', '/dev/zero'];
const STARTUP_TIMEOUT_MS = 120_000;
const SRUN_TIMEOUT_MS = 15_000;

/**
 * Starts Slurm, and waits until it can run a job on all `nodes`. Slurm's processes are killed when
 * the lab is destroyed.
 *
 * @param gpusPerNode If not 0, Slurm also counts memory, and hands out these GPUs without hiding the others.
 * @returns The value of SLURM_CONF for Slurm's commands.
 */
export async function startSlurm(
  lab: Lab,
  nodes: readonly string[],
  gpusPerNode = 0,
): Promise<string> {
  const directory = `${lab.directory}/slurm`;
  for (const name of ['state', ...nodes]) mkdirSync(`${directory}/${name}`, { recursive: true });
  const file = `${directory}/slurm.conf`;
  writeFileSync(file, formatSlurmConf(lab, directory, nodes, gpusPerNode));
  if (gpusPerNode > 0) {
    const devices = STAND_IN_DEVICES.slice(0, gpusPerNode).map((path) => `Name=gpu File=${path}\n`);
    writeFileSync(`${directory}/gres.conf`, devices.join(''));
  }
  const options = { environment: { SLURM_CONF: file }, directory };
  await lab.runFrom('h1', ['slurmctld', '-i', '-L', `${directory}/slurmctld.log`], options);
  for (const node of nodes) await lab.runFrom(node, ['slurmd', '-N', node], options);
  await waitUntil(
    'slurm to run a command',
    async () => {
      // An srun that starts before the nodes have registered can block for a long time.
      const argv = ['srun', '--immediate=5', `-N${nodes.length}`, 'true'];
      const { status } = await lab.runFrom('h1', argv, { ...options, timeoutMs: SRUN_TIMEOUT_MS });
      return status === 0;
    },
    STARTUP_TIMEOUT_MS,
  );
  return file;
}

/**
 * Returns the text of slurm.conf. It disables munge, because the lab has one user and a private
 * network. The CPU count is fake, so that a benchmark can run as many concurrent jobs under Slurm
 * as under the other tools in the comparison.
 */
function formatSlurmConf(
  lab: Lab,
  directory: string,
  nodes: readonly string[],
  gpus: number,
): string {
  const resources = gpus > 0 ? ` RealMemory=16000 Gres=gpu:${gpus}` : '';
  const controller = lab.host('h1').address;
  const settings = {
    ClusterName: 'bench',
    SlurmctldHost: `h1(${controller})`,
    SlurmUser: 'root',
    AuthType: 'auth/none',
    CredType: 'cred/none',
    ProctrackType: 'proctrack/linuxproc',
    TaskPlugin: 'task/none',
    SelectType: 'select/cons_tres',
    SelectTypeParameters: gpus > 0 ? 'CR_Core_Memory' : 'CR_Core',
    ...(gpus > 0 && { GresTypes: 'gpu', DefMemPerCPU: '1' }),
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
    ...Object.entries(settings).map(([name, value]) => `${name}=${value}`),
    ...nodes.map(
      (node) =>
        `NodeName=${node} NodeAddr=${lab.host(node).address} CPUs=${CPUS_PER_NODE}${resources} State=UNKNOWN`,
    ),
    `PartitionName=all Nodes=${nodes.join(',')} Default=YES MaxTime=INFINITE State=UP`,
    '',
  ].join('\n');
}
