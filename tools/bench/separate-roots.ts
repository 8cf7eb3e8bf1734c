/**
 * Starts a lab (a simulated cluster) whose hosts have separate root filesystems, and installs dsh
 * on those hosts the way a user would.
 */
import { mkdirSync } from 'node:fs';
import { execa } from 'execa';
import type { Lab } from '../lab/cluster.ts';
import { runCommand } from '../lab/run-command.ts';
import { LAB_VARIABLE } from '../lab/configuration.ts';
import { destroyLab } from '../lab/teardown.ts';
import { type NetnsLab, type NetnsOptions, startNetnsLab } from '../lab/netns.ts';
import { projectDirectory } from '../lab/project-paths.ts';
import { runOn } from './bench-lab.ts';
import type { BenchContext } from './context.ts';

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/**
 * Starts hosts h1 to hN, each with its own minimal Debian. Installs dsh on h1, and runs `dshctl up`
 * on h1 to add the other hosts, unless `isBare` is set. The lab is destroyed when the context closes.
 */
export async function startLabWithSeparateRoots(
  context: BenchContext,
  options: { readonly hosts: number; readonly isBare?: boolean } & Pick<
    NetnsOptions,
    'quotaPercent' | 'rootfs'
  >,
): Promise<NetnsLab> {
  const directory = `${context.directory}/separate`;
  context.defer(() => destroyLab(directory));
  context.log(`${options.hosts} hosts with separate root filesystems`);
  const lab = withoutLabVariables(
    await startNetnsLab({
      ...options,
      directory,
      daemons: false,
      hasSeparateRoots: true,
      // sshd uses only the first SetEnv line, so this line replaces the one that sets the lab's
      // PATH and socket paths.
      sshdOptions: [`SetEnv ${LAB_VARIABLE}=${directory}`],
    }),
  );
  // Most distributions default to CUBIC, which fills a deep queue. BBR would flatter dsh.
  const useCubic = 'ip route replace 10.77.0.0/24 dev eth0 congctl cubic'.split(' ');
  for (const { name } of lab.hosts) await runOn(lab, name, useCubic);
  await installOnFirstHost(lab, context.checkout ?? projectDirectory);
  const others = lab.hosts.slice(1).map(({ name }) => name);
  // Under sudo, root keeps no connections, which would distort the measurements.
  const up = ['env', 'SUDO_USER=anna', 'dshctl', 'up', ...others];
  if (!options.isBare) await runOn(lab, 'h1', up, { timeoutMs: 300_000 });
  return lab;
}

/**
 * Wraps `lab` so that commands do not get the lab's usual environment variables. Those variables
 * refer to programs and sockets that do not exist on a host with its own root filesystem.
 */
function withoutLabVariables(lab: NetnsLab): NetnsLab {
  const environment = { PATH, HOME: '/root', [LAB_VARIABLE]: lab.directory };
  return {
    ...lab,
    environment: () => environment,
    runFrom: (name, argv, { directory = '/', ...options } = {}) =>
      runCommand(lab.host(name).wrapCommand(['env', '-C', directory, ...argv]), {
        ...options,
        environment: { ...environment, ...options.environment },
      }),
  };
}

/** Copies h1's installation to the other hosts, which is faster than `dshctl up` sending it. */
export async function copyInstallation(lab: Lab): Promise<void> {
  const [source, ...targets] = lab.hosts.map((host) => `/proc/${host.pid('sshd')}/root/usr/local`);
  for (const target of targets) await execa`cp -a ${source!}/. ${target}`;
}

async function installOnFirstHost(lab: Lab, checkout: string): Promise<void> {
  const stagingDirectory = `${lab.directory}/installation`;
  mkdirSync(stagingDirectory);
  await execa({ cwd: checkout })`make -s install DESTDIR=${stagingDirectory}`;
  const script = [
    `cp -a ${stagingDirectory}/usr/local/. /usr/local && rm -r ${stagingDirectory}`,
    `install -D -m 600 ${lab.directory}/ssh_config /root/.ssh/config`,
  ];
  await runOn(lab, 'h1', ['sh', '-c', script.join(' && ')], { timeoutMs: 300_000 });
}
