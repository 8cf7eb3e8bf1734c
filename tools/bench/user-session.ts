/** Runs scripts as an ordinary user, on the hosts of a lab with separate root filesystems. */
import type { NetnsLab } from '../lab/netns.ts';
import type { CommandResult } from '../lab/run-command.ts';
import { runOn } from './bench-lab.ts';

/** The user's view of the lab. */
export interface UserSession {
  readonly lab: NetnsLab;
  /** Runs a bash script, by default on h1. */
  run(script: string, host?: string): Promise<CommandResult>;
}

const TIMEOUT_MS = 360_000;
/** The user's login name. */
export const USER = 'anna';
/** Where the user's scripts start, on every host. */
export const WORKING_DIRECTORY = `/home/${USER}/work`;
/** The prefix that runs a command as the user. */
export const asUser = ['setpriv', `--reuid=${USER}`, `--regid=${USER}`, '--init-groups'];

/** Creates the user on all hosts. Each script is killed after `timeoutMs`. */
export async function startUserSession(
  lab: NetnsLab,
  timeoutMs = TIMEOUT_MS,
): Promise<UserSession> {
  const setup = `useradd -m -s /bin/bash -p '*' ${USER}; chmod 755 ${lab.directory}; cd /home/${USER}
    mkdir .ssh work; cp ${lab.directory}/key .ssh
    sed 's|IdentityFile .*|IdentityFile ~/.ssh/key|' ${lab.directory}/ssh_config >.ssh/config
    chown -R ${USER}: .`;
  for (const { name } of lab.hosts) await runOn(lab, name, ['sh', '-ec', setup]);

  return {
    lab,
    run: (script, host = 'h1') =>
      lab.runFrom(host, [...asUser, 'bash', '-c', script], {
        directory: WORKING_DIRECTORY,
        environment: { HOME: `/home/${USER}` },
        timeoutMs,
      }),
  };
}
