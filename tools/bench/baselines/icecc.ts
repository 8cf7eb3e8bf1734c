/**
 * Runs icecream in a lab (a simulated cluster) with separate root filesystems: `icecc-scheduler` on
 * host h1, and an iceccd on every host.
 */
import type { Lab } from '../../lab/cluster.ts';
import { readArguments, signalProcess, waitUntilExited } from '../../lab/process-table.ts';
import { waitUntil } from '../../lab/wait.ts';
import { runOn } from '../bench-lab.ts';
import type { Contender } from '../builds/contender.ts';

const DIRECTORY = '/var/cache/icecc';
const COMMON_OPTIONS = '-d -n bench -u icecc';
const JOBS_PER_NODE = 2;
/**
 * The time limit for the daemons to connect. It is long, because an iceccd tries to reach the
 * scheduler only every few seconds.
 */
const CONNECT_TIMEOUT_MS = 60_000;

/** Returns icecream as a contender for the build benchmarks. Its first cold build starts it. */
export function createIcecreamContender(lab: Lab): Contender {
  return {
    name: 'icecream',
    modes: [{ make: (compiler) => `make CC='icecc ${compiler}'` }],
    clearCaches: () => stopDaemons(lab).then(() => startDaemons(lab)),
  };
}

async function stopDaemons(lab: Lab): Promise<void> {
  const daemons = lab.hosts
    .flatMap((host) => host.processes())
    .filter(({ pid }) => readArguments(pid)[0]?.startsWith('icecc'));
  for (const daemon of daemons) signalProcess(daemon, 'SIGKILL');
  await waitUntilExited(daemons);
}

/** Starts the daemons without any compiler environment, and waits until they are connected. */
async function startDaemons(lab: Lab): Promise<void> {
  await runOn(lab, 'h1', ['sh', '-c', `icecc-scheduler ${COMMON_OPTIONS}`]);
  // /proc/stat shows the load of all hosts together, which would make an idle host refuse jobs.
  // iceccd gets a frozen copy, and takes that to mean no load.
  const script = `rm -rf ${DIRECTORY}; install -d -o icecc ${DIRECTORY}; cd ${DIRECTORY}
    cat /proc/stat >stat; mount --bind stat /proc/stat
    iceccd ${COMMON_OPTIONS} -s h1 -m ${JOBS_PER_NODE} -b $PWD/environments -l $PWD/log -vv`;
  for (const { name } of lab.hosts) {
    await runOn(lab, name, ['unshare', '--mount', 'sh', '-ec', script]);
  }
  const findConnection = ['grep', '-q', 'Connected to scheduler', `${DIRECTORY}/log`];
  for (const { name } of lab.hosts) {
    const isConnected = async () => (await lab.runFrom(name, findConnection)).status === 0;
    await waitUntil(`iceccd on ${name} to find the scheduler`, isConnected, CONNECT_TIMEOUT_MS);
  }
}
