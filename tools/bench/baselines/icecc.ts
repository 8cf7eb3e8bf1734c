/** icecc: a scheduler on h1 and an iceccd on every host of a lab in namespaces. */
import { chmodSync, mkdirSync, readFileSync } from 'node:fs';
import type { Lab } from '../../lab/cluster.ts';
import { waitUntil } from '../../lab/wait.ts';
import { runOn } from '../bench-lab.ts';
import { type CompileFarm, type Contender, waysOf } from '../build-comparison.ts';

/** The user that Debian's package creates. */
const USER = 'icecc';
const PER_NODE = 2;
/** An iceccd retries only every few seconds. */
const READY_MS = 60_000;

export async function startIcecc({ lab, nodes, jobCounts }: CompileFarm): Promise<Contender> {
  const directory = `${lab.directory}/icecc`;
  mkdirSync(directory);
  // icecc's user must enter these directories. Secret files inside have their own modes.
  for (const each of [`${lab.directory}/..`, lab.directory]) chmodSync(each, 0o711);
  await runOn(lab, 'h1', ['chown', USER, directory]);

  const log = ['-l', `${directory}/scheduler.log`];
  const schedule = ['icecc-scheduler', '-d', '-n', 'bench', '-u', USER, ...log];
  await runOn(lab, 'h1', schedule);
  for (const host of ['h1', ...nodes]) await startDaemon(lab, directory, host);
  const isConnected = (host: string): boolean =>
    readFileSync(logOf(directory, host), 'utf8').includes('Connected to scheduler');
  await waitUntil(
    'every iceccd to find the scheduler',
    () => ['h1', ...nodes].every(isConnected),
    READY_MS,
  );
  return {
    name: 'icecc',
    ways: waysOf(jobCounts, {
      prefix: 'icecc',
      environment: { ICECC_TEST_SOCKET: socketOf(directory, 'h1') },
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
    ['-m', `${PER_NODE}`],
    ['-b', `${directory}/${host}`],
    ['-l', logOf(directory, host)],
    ['-vv'],
  ];
  // The hosts share a file system, so the default socket path would be the same for all.
  // It compiles in a file system of its own, where /tmp is the only folder for temporary files.
  const environment = { ICECC_TEST_SOCKET: socketOf(directory, host), TMPDIR: '/tmp' };
  await runOn(lab, host, ['iceccd', '-d', ...options.flat()], { environment });
}

function socketOf(directory: string, host: string): string {
  return `${directory}/${host}.sock`;
}

function logOf(directory: string, host: string): string {
  return `${directory}/${host}.log`;
}
