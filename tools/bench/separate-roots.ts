/** A cluster whose hosts have separate root filesystems, set up the way a user does it. */
import { mkdirSync } from 'node:fs';
import { execa } from 'execa';
import type { Lab } from '../lab/cluster.ts';
import { runCommand } from '../lab/run-command.ts';
import { LAB_VARIABLE } from '../lab/configuration.ts';
import { endLab } from '../lab/teardown.ts';
import { startNetnsLab } from '../lab/netns.ts';
import { projectDirectory } from '../lab/project-paths.ts';
import { runOn } from './bench-lab.ts';
import type { Setting } from './context.ts';
import type { SourceTree } from './source-tree.ts';

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const TREE = '/root/source';

/**
 * Starts hosts h1 to hN, each with a minimal Debian of its own. Installs dsh on h1, and runs
 * `dshctl up` there for the others. The lab ends with the setting.
 */
export async function startSeparateRoots(
  setting: Setting,
  options: { readonly hosts: number; readonly quotaPercent: number },
): Promise<Lab> {
  const directory = `${setting.directory}/separate`;
  setting.atEnd(() => endLab(directory));
  setting.say(`${options.hosts} hosts with separate root filesystems`);
  const lab = withoutLabVariables(
    await startNetnsLab({
      ...options,
      directory,
      daemons: false,
      isApart: true,
      // sshd uses only the first SetEnv, so this one replaces the lab's paths and sockets.
      sshdOptions: [`SetEnv ${LAB_VARIABLE}=${directory}`],
    }),
  );
  await installCluster(lab);
  return lab;
}

/** Copies a source tree to h1's own filesystem, where no other host can see it. */
export async function copyToFirstHost(lab: Lab, tree: SourceTree): Promise<SourceTree> {
  const staged = `${lab.directory}/source`;
  await execa`cp -R ${tree.directory} ${staged}`;
  await runOn(lab, 'h1', ['mv', staged, TREE]);
  return {
    ...tree,
    directory: TREE,
    clean: async () => void (await runOn(lab, 'h1', ['make', '-s', 'clean'], { directory: TREE })),
  };
}

/** The lab's own variables name programs and sockets that these hosts do not have. */
function withoutLabVariables(lab: Lab): Lab {
  const environment = { PATH, HOME: '/root', [LAB_VARIABLE]: lab.directory };
  return {
    ...lab,
    environment: () => environment,
    runFrom: (name, words, { directory = '/', ...options } = {}) =>
      runCommand(lab.host(name).words(['env', '-C', directory, ...words]), {
        ...options,
        environment: { ...environment, ...options.environment },
      }),
  };
}

async function installCluster(lab: Lab): Promise<void> {
  const staged = `${lab.directory}/installation`;
  mkdirSync(staged);
  await execa({ cwd: projectDirectory })`make -s install DESTDIR=${staged}`;
  const others = lab.hosts.slice(1).map(({ name }) => name);
  const script = [
    `cp -a ${staged}/usr/local/. /usr/local && rm -r ${staged}`,
    `install -D -m 600 ${lab.directory}/ssh_config /root/.ssh/config`,
    `dshctl up ${others.join(' ')}`,
  ];
  await runOn(lab, 'h1', ['sh', '-c', script.join(' && ')], { deadlineMs: 300_000 });
}
