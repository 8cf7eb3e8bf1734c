/** Starts the distributed compilers that dsh is compared with: distcc and icecream (icecc). */
import { chmodSync, mkdirSync } from 'node:fs';
import { runOn } from '../bench-lab.ts';
import { type CompileFarm, type Contender, variantsOf } from '../build-comparison.ts';
import type { BenchContext } from '../context.ts';
import { startIcecc } from './icecc.ts';

/** Job slots per node. */
const DISTCC_JOBS = 2;
/** The user that Debian's package creates; distccd refuses to serve as root. */
const DISTCC_USER = 'distccd';

const compilers = {
  distcc: { packages: ['distcc'], start: startDistcc },
  icecc: { packages: ['icecc'], start: startIcecc },
};

/**
 * Starts the named compilers on the hosts of the lab (the simulated cluster), and returns them as
 * contenders: entries for `build-comparison.ts` to time. A compiler that is missing or fails to
 * start is skipped with a message.
 */
export async function startCompilers(
  context: BenchContext,
  farm: CompileFarm,
  names: readonly (keyof typeof compilers)[] = ['distcc', 'icecc'],
): Promise<readonly Contender[]> {
  const started: Contender[] = [];
  for (const name of names) {
    if (context.only !== undefined && context.only !== name) continue;
    const { packages, start } = compilers[name];
    if (!context.hasRequirements(name, packages)) continue;
    try {
      started.push(await start(farm));
    } catch (error) {
      context.log(`skipped ${name}: ${(error as Error).message}`);
    }
  }
  return started;
}

/**
 * Starts a distccd on each node. The lab must use network namespaces, so that every distccd can
 * listen on the default port.
 */
async function startDistcc({ lab, nodes, jobCounts }: CompileFarm): Promise<Contender> {
  const directory = `${lab.directory}/distcc`;
  mkdirSync(directory);
  // distccd's user must be able to enter these directories. The lab's secret keys in them stay
  // protected by their own file modes.
  for (const each of [`${lab.directory}/..`, lab.directory]) chmodSync(each, 0o711);
  await runOn(lab, 'h1', ['chown', DISTCC_USER, directory]);
  for (const node of nodes) {
    const options = [
      ['--listen', lab.host(node).address],
      ['--allow', '10.77.0.0/24'],
      ['--jobs', `${DISTCC_JOBS}`],
      ['--user', DISTCC_USER],
      ['--log-file', `${directory}/${node}.log`],
      ['--pid-file', `${directory}/${node}.pid`],
    ];
    // distccd runs as another user, who may not be able to write to the current user's TMPDIR.
    const distccdCommand = ['env', `TMPDIR=${directory}`, 'distccd', '--daemon', ...options.flat()];
    // It is safe to allow all clients: only the lab's hosts can reach this network.
    await runOn(lab, node, [...distccdCommand, '--enable-tcp-insecure']);
  }
  const remoteHosts = nodes.map((node) => `${lab.host(node).address}/${DISTCC_JOBS}`).join(' ');
  const baseEnvironment = { DISTCC_DIR: directory, DISTCC_FALLBACK: '0' };
  return {
    name: 'distcc',
    variants: [
      ...variantsOf(jobCounts, {
        compilerWrapper: 'distcc',
        environment: { ...baseEnvironment, DISTCC_HOSTS: remoteHosts },
      }),
      ...variantsOf(jobCounts, {
        compilerWrapper: 'distcc',
        environment: { ...baseEnvironment, DISTCC_HOSTS: `localhost/1 ${remoteHosts}` },
        note: 'with localhost/1',
      }),
    ],
  };
}
