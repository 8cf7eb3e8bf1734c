/** The other tools that compile on several hosts. */
import { chmodSync, mkdirSync } from 'node:fs';
import { runOn } from '../bench-lab.ts';
import { type CompileFarm, type Contender, waysOf } from '../build-comparison.ts';
import type { Setting } from '../context.ts';
import { startIcecc } from './icecc.ts';

/** Of each node. */
const DISTCC_JOBS = 2;
/** The user that Debian's package creates; distccd refuses to serve as root. */
const DISTCC_USER = 'distccd';

const compilers = {
  distcc: { packages: ['distcc'], start: startDistcc },
  icecc: { packages: ['icecc'], start: startIcecc },
};

/** Starts these compilers on the nodes. Those that fail to start are left out, and it says why. */
export async function startCompilers(
  setting: Setting,
  farm: CompileFarm,
  names: readonly (keyof typeof compilers)[] = ['distcc', 'icecc'],
): Promise<readonly Contender[]> {
  const started: Contender[] = [];
  for (const name of names) {
    if (setting.only !== undefined && setting.only !== name) continue;
    const { packages, start } = compilers[name];
    if (!setting.has(name, packages)) continue;
    try {
      started.push(await start(farm));
    } catch (error) {
      setting.say(`left out: ${name}: ${(error as Error).message}`);
    }
  }
  return started;
}

/** distcc: a distccd on each node of a lab in namespaces, so that all can use the default port. */
async function startDistcc({ lab, nodes, jobCounts }: CompileFarm): Promise<Contender> {
  const directory = `${lab.directory}/distcc`;
  mkdirSync(directory);
  // distccd's user must enter these directories. Secret files inside have their own modes.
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
    // distccd runs as another user, who may not write to this user's own folder for temporary files.
    const start = ['env', `TMPDIR=${directory}`, 'distccd', '--daemon', ...options.flat()];
    // It is safe to allow all clients: only the lab's hosts can reach this network.
    await runOn(lab, node, [...start, '--enable-tcp-insecure']);
  }
  const remote = nodes.map((node) => `${lab.host(node).address}/${DISTCC_JOBS}`).join(' ');
  const base = { DISTCC_DIR: directory, DISTCC_FALLBACK: '0' };
  return {
    name: 'distcc',
    ways: [
      ...waysOf(jobCounts, { prefix: 'distcc', environment: { ...base, DISTCC_HOSTS: remote } }),
      ...waysOf(jobCounts, {
        prefix: 'distcc',
        environment: { ...base, DISTCC_HOSTS: `localhost/1 ${remote}` },
        note: 'with localhost/1',
      }),
    ],
  };
}
