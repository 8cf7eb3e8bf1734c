/**
 * Starts icecream in a lab (a simulated cluster) with network namespaces: `icecc-scheduler` on host
 * h1, and an iceccd on every host.
 */
import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import type { Lab } from '../../lab/cluster.ts';
import { waitUntil } from '../../lab/wait.ts';
import { runOn } from '../bench-lab.ts';
import { type CompileFarm, type Contender, variantsOf } from '../build-comparison.ts';

/** The user that Debian's package creates. */
const USER = 'icecc';
const JOBS_PER_NODE = 2;
/**
 * The time limit for every iceccd to connect to `icecc-scheduler`. The limit is long, because an
 * iceccd retries only every few seconds.
 */
const CONNECT_TIMEOUT_MS = 60_000;

/**
 * Starts icecream and waits until every iceccd has reached the scheduler. Returns icecream as a
 * contender: an entry for `build-comparison.ts` to time.
 */
export async function startIcecc({ lab, nodes, jobCounts }: CompileFarm): Promise<Contender> {
  const directory = `${lab.directory}/icecc`;
  mkdirSync(directory);
  // icecc's user must be able to enter these directories. The lab's secret keys in them stay
  // protected by their own file modes.
  for (const each of [`${lab.directory}/..`, lab.directory]) chmodSync(each, 0o711);
  await runOn(lab, 'h1', ['chown', USER, directory]);

  const logOptions = ['-l', `${directory}/scheduler.log`];
  const schedulerCommand = ['icecc-scheduler', '-d', '-n', 'bench', '-u', USER, ...logOptions];
  await runOn(lab, 'h1', schedulerCommand);
  for (const host of ['h1', ...nodes]) await startDaemon(lab, directory, host);
  const isConnected = (host: string): boolean =>
    readFileSync(logPathOf(directory, host), 'utf8').includes('Connected to scheduler');
  await waitUntil(
    'every iceccd to find the scheduler',
    () => ['h1', ...nodes].every(isConnected),
    CONNECT_TIMEOUT_MS,
  );
  return {
    name: 'icecc',
    variants: variantsOf(jobCounts, {
      compilerWrapper: 'icecc',
      environment: { ICECC_TEST_SOCKET: socketPathOf(directory, 'h1') },
    }),
  };
}

async function startDaemon(lab: Lab, directory: string, host: string): Promise<void> {
  mkdirSync(`${directory}/${host}`);
  await runOn(lab, 'h1', ['chown', USER, `${directory}/${host}`]);
  const options = [
    ['-s', lab.host('h1').address],
    ['-n', 'bench'],
    ['-N', host],
    ['-u', USER],
    ['-m', `${JOBS_PER_NODE}`],
    ['-b', `${directory}/${host}`],
    ['-l', logPathOf(directory, host)],
    ['-vv'],
  ];
  // The hosts share a filesystem, so the default socket path would be the same for all of them.
  // iceccd compiles in a chroot, whose only temporary directory is /tmp.
  const environment = { ICECC_TEST_SOCKET: socketPathOf(directory, host), TMPDIR: '/tmp' };
  await runOn(lab, host, ['iceccd', '-d', ...options.flat()], { environment });
}

function socketPathOf(directory: string, host: string): string {
  return `${directory}/${host}.sock`;
}

function logPathOf(directory: string, host: string): string {
  return `${directory}/${host}.log`;
}
