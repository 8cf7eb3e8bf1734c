/** Runs scripts as an ordinary user, on the hosts of a lab with separate root filesystems. */
import { existsSync, readFileSync } from 'node:fs';
import type { NetnsLab } from '../lab/netns.ts';
import { findByArguments, signalProcess } from '../lab/process-table.ts';
import type { CommandResult } from '../lab/run-command.ts';
import { waitUntil } from '../lab/wait.ts';
import { runOn } from './bench-lab.ts';

/** The user's view of the lab. Relative paths start in the working directory on h1. */
export interface UserSession {
  readonly lab: NetnsLab;
  /** Runs a bash script, by default on h1. */
  run(script: string, host?: string): Promise<CommandResult>;
  /** Reads a file from outside the lab. A missing file is empty. */
  readFile(path: string, host?: string): string;
  /** Waits until a file is not empty, and returns its content. */
  waitForFile(path: string, host?: string): Promise<string>;
  /** Signals the dsh client that has this argument. */
  signalClient(argument: string, signal: NodeJS.Signals): void;
  /** Ends all faults, kills the user's processes, and empties the working directory. */
  reset(): Promise<void>;
}

const TIMEOUT_MS = 120_000;
/** The user's login name. */
export const USER = 'anna';
/** Where the user's scripts start, on every host. */
export const WORKING_DIRECTORY = `/home/${USER}/work`;
/** The prefix that runs a command as the user. */
export const asUser = ['setpriv', `--reuid=${USER}`, `--regid=${USER}`, '--init-groups'];

/** Creates the user on all hosts. */
export async function startUserSession(lab: NetnsLab): Promise<UserSession> {
  const setup = `useradd -m -s /bin/bash -p '*' ${USER}; chmod 755 ${lab.directory}; cd /home/${USER}
    mkdir .ssh work; cp ${lab.directory}/key .ssh
    sed 's|IdentityFile .*|IdentityFile ~/.ssh/key|' ${lab.directory}/ssh_config >.ssh/config
    chown -R ${USER}: .`;
  for (const { name } of lab.hosts) await runOn(lab, name, ['sh', '-ec', setup]);

  const session: UserSession = {
    lab,
    run: (script, host = 'h1') =>
      lab.runFrom(host, [...asUser, 'bash', '-c', script], {
        directory: WORKING_DIRECTORY,
        environment: { HOME: `/home/${USER}` },
        timeoutMs: 3 * TIMEOUT_MS,
      }),
    readFile(path, host = 'h1') {
      const absolute = path.startsWith('/') ? path : `${WORKING_DIRECTORY}/${path}`;
      const file = `/proc/${lab.host(host).pid('sshd')}/root${absolute}`;
      return existsSync(file) ? readFileSync(file, 'utf8') : '';
    },
    async waitForFile(path, host) {
      await waitUntil(path, () => session.readFile(path, host) !== '', TIMEOUT_MS);
      return session.readFile(path, host);
    },
    signalClient(argument, signal) {
      const clients = findByArguments((argv) => argv[0] === 'dsh' && argv.includes(argument));
      for (const client of clients) signalProcess(client, signal);
    },
    reset: () => reset(session),
  };
  return session;
}

async function reset({ lab, run }: UserSession): Promise<void> {
  const clean = `kill -KILL -1; find ${WORKING_DIRECTORY} /dev/shm -mindepth 1 -user ${USER} -delete`;
  for (const host of lab.hosts) {
    await lab.runFrom(host.name, [...asUser, 'bash', '-c', clean]);
    await host.limitBandwidth();
    await host.mend();
  }
  await waitUntil('all nodes to be up', async () => {
    const { stdout } = await run('dshctl status --names');
    return lab.hosts.every(({ name }) => stdout.includes(name));
  });
}
