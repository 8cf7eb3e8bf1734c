/**
 * Hosts as they are before dsh is on them: each has a minimal Debian of its own, with sshd and a
 * compiler, and shares nothing. Root and the users `anna` and `ben` log in by ssh without a password.
 * Needs root.
 */
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { basename } from 'node:path';
import { type CommandOptions, type CommandResult, runCommand } from '../../lab/command.ts';
import { type NetnsLab, startNetnsLab } from '../../lab/netns.ts';
import { projectDirectory } from '../../lab/project.ts';

export interface FreshHosts {
  readonly lab: NetnsLab;
  /** A directory that all hosts see at the same path, for what a test brings there. */
  readonly shared: string;
  /** Runs a line of bash on a host, as a login of that user would. */
  run(host: string, line: string, options?: Options): Promise<CommandResult>;
  /** Installs `make archive` there, for that user. */
  install(host: string, user?: User, variables?: Record<string, string>): Promise<void>;
  /** Gives every host the Node.js of this process, so that `dshctl up` need not compress and send it. */
  addNodeJs(): Promise<void>;
  close(): Promise<void>;
}

interface Options extends CommandOptions {
  readonly user?: User;
}

type User = 'root' | 'anna' | 'ben';

const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** @param otherRelease the host that has another release of Debian, without a compiler. */
export async function startFreshHosts(
  names: readonly string[],
  otherRelease?: string,
): Promise<FreshHosts> {
  const directory = mkdtempSync('/var/tmp/dsh-fresh-');
  const labDirectory = `${directory}/lab`;
  const lab = await startNetnsLab({
    hosts: names,
    directory: labDirectory,
    daemons: false,
    isApart: true,
    otherRelease,
    // Of this option sshd takes the first: a login has nothing of the lab but its mark.
    sshdOptions: [`SetEnv DSH_LAB=${labDirectory} SHLVL=1`],
  }).catch((error: unknown) => {
    rmSync(directory, { recursive: true });
    throw error;
  });
  const shared = `${labDirectory}/shared`;

  async function run(host: string, line: string, options: Options = {}): Promise<CommandResult> {
    const { user = 'root', ...more } = options;
    const home = user === 'root' ? '/root' : `/home/${user}`;
    const become =
      user === 'root' ? [] : ['setpriv', `--reuid=${user}`, `--regid=${user}`, '--init-groups'];
    const script = `cd; . /etc/profile; [ ! -e ~/.profile ] || . ~/.profile; ${line}`;
    const words = lab.host(host).words([...become, 'bash', '-c', script]);
    const environment = { PATH, HOME: home, USER: user, DSH_LAB: labDirectory, LANG: 'C.UTF-8' };
    return runCommand(words, { environment, deadlineMs: 180_000, ...more });
  }

  async function install(host: string, user: User = 'root', variables = {}): Promise<void> {
    const archive = await makeArchive();
    copyFileSync(archive, `${shared}/${basename(archive)}`);
    const settings = Object.entries<string>(variables).map(([name, value]) => `${name}=${value} `);
    const line = `tar -xf ${shared}/${basename(archive)} && ${settings.join('')}./dsh-*/install && rm -r dsh-*`;
    const { status, stderr } = await run(host, line, { user });
    if (status !== 0) throw new Error(`cannot install dsh on ${host}: ${stderr}`);
  }

  async function addNodeJs(): Promise<void> {
    copyFileSync(process.execPath, `${labDirectory}/node`);
    chmodSync(`${labDirectory}/node`, 0o755);
    for (const host of names) await run(host, `ln -s ${labDirectory}/node /usr/bin/node`);
  }

  async function close(): Promise<void> {
    await lab.close();
    rmSync(directory, { recursive: true, force: true });
  }

  try {
    await runCommand(['chmod', '755', directory, labDirectory]);
    mkdirSync(shared);
    await runCommand(['chmod', '1777', shared]);
    for (const host of names) await addUsers(host);
  } catch (error) {
    await close();
    throw error;
  }
  return { lab, shared, run, install, addNodeJs, close };

  async function addUsers(host: string): Promise<void> {
    const { status, stderr } = await run(
      host,
      `set -e
      for user in anna ben; do useradd -m -s /bin/bash -p '*' $user; done
      for user in root anna ben; do
        home=$(eval echo ~$user)
        install -d -m 700 $home/.ssh
        cp ${labDirectory}/ssh_config $home/.ssh/config
        cp ${labDirectory}/key $home/.ssh/id_ed25519
        sed -i "s|IdentityFile .*|IdentityFile $home/.ssh/id_ed25519|" $home/.ssh/config
        cp ${labDirectory}/known_hosts $home/.ssh/known_hosts
        sed -i "s|UserKnownHostsFile .*|UserKnownHostsFile $home/.ssh/known_hosts|" $home/.ssh/config
        chown -R $user: $home
      done`,
    );
    if (status !== 0) throw new Error(`cannot add users on ${host}: ${stderr}`);
  }
}

/** The path of the archive, which is made once for each build: that takes a while, and many tests install it. */
export async function makeArchive(): Promise<string> {
  const isNew =
    'for file in build/dsh-*-linux-*.tar; do [ "$file" -nt dist/digest ] && echo "$file" && exit; done';
  const words = ['flock', 'build/archive.lock', 'sh', '-c', `${isNew}; exec make -s archive`];
  const options = { directory: projectDirectory, deadlineMs: 600_000 };
  const { status, stdout, stderr } = await runCommand(words, options);
  if (status !== 0) throw new Error(`make archive failed: ${stderr}`);
  return `${projectDirectory}/${stdout.trim()}`;
}
