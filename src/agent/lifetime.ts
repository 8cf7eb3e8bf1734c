/**
 * Decides how long an idle agent keeps running. Its connections and mounts make the next command
 * fast, so it stays for a working day, unless there is unlikely to be a next command for it.
 */
import { access, type FSWatcher, watch } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { orUndefined } from '../core/result.ts';
import { readProgramOutput } from '../os/processes/child-process.ts';

/** The idle policy of one agent. */
export interface Lifetime {
  /** How long an idle agent stays at most, if it has an open channel. */
  readonly idleTimeoutMs: number;
  /** Returns true if the agent should exit. Call it regularly. */
  isOver(idleMs: number, hasChannels: boolean): boolean;
}

/** After this idle time, and again at this interval, the agent checks whether it is obsolete. */
export const LONG_IDLE_MS = 600_000;
const IDLE_TIMEOUT_MS = 10 * 3_600_000;
/**
 * How long an idle agent stays if it has no channel, and so nothing worth keeping. This matters in
 * a sandbox with a private /tmp, where every command starts a new agent.
 */
const IDLE_TIMEOUT_WITHOUT_CHANNELS_MS = 5000;
/** The longest idle timeout, which keeps it within the range of a lease. */
const IDLE_TIMEOUT_MS_MAX = 365 * 86_400_000;
const LOGINCTL_TIMEOUT_MS = 10_000;

/**
 * Creates the policy.
 *
 * @param configuredSeconds The value of DSH_AGENT_IDLE, which overrides all other rules.
 * @param isObsolete Resolves with whether future commands are unlikely to want this agent.
 */
export function createLifetime(
  configuredSeconds: string | undefined,
  isObsolete = createObsolescenceCheck(),
): Lifetime {
  const configuredMs = Math.ceil(Number(configuredSeconds || NaN) * 1000);
  if (configuredMs >= 0) {
    const idleTimeoutMs = Math.min(configuredMs, IDLE_TIMEOUT_MS_MAX);
    return { idleTimeoutMs, isOver: (idleMs) => idleMs >= idleTimeoutMs };
  }

  let checkCount = 0;
  let wasObsolete = false;
  return {
    idleTimeoutMs: IDLE_TIMEOUT_MS,
    isOver(idleMs, hasChannels) {
      const dueCount = Math.floor(idleMs / LONG_IDLE_MS);
      if (dueCount > checkCount) {
        void isObsolete().then((result) => {
          wasObsolete = result;
        });
      }
      checkCount = dueCount;
      if (dueCount === 0) wasObsolete = false;

      const timeoutMs = hasChannels ? IDLE_TIMEOUT_MS : IDLE_TIMEOUT_WITHOUT_CHANNELS_MS;
      return wasObsolete || idleMs >= timeoutMs;
    },
  };
}

/**
 * Returns a function that tests whether dsh has been upgraded or removed since this call, the agent
 * runs in a sandbox, or the user has logged out. That function never rejects.
 *
 * @param script The agent's program, dist/agent.cjs in its installation.
 * @param initMountsPath The mount table of process 1.
 */
export function createObsolescenceCheck(
  script = process.argv[1] ?? '',
  initMountsPath = '/proc/1/mountinfo',
): () => Promise<boolean> {
  // PREFIX/lib/dsh is a symbolic link to the current version (packaging/install).
  const directory = dirname(script).replace(/\/dsh-[0-9a-f]{12}\/dist$/, '/dsh/dist');
  const readDigest = (): Promise<string> => readOrEmpty(join(directory, 'digest'));
  const firstDigest = readDigest();
  return async () =>
    (await firstDigest) !== (await readDigest()) ||
    (await isSandboxed(initMountsPath)) ||
    hasLoggedOut();
}

/** Calls `onRemoved` if the agent's installation is gone, as after `rm -r node_modules`. */
export function checkInstallation(onRemoved: () => void): void {
  access(process.argv[1]!, (error) => {
    if (error?.code === 'ENOENT') onRemoved();
  });
}

/** Runs `checkInstallation` as soon as the agent's program changes, if inotify can report that. */
export function watchInstallation(onRemoved: () => void): FSWatcher | undefined {
  const check = (): void => checkInstallation(onRemoved);
  return orUndefined(() =>
    watch(process.argv[1]!, { persistent: false }, check).on('error', check),
  );
}

/**
 * Returns whether the agent's mounts differ from those of init. Each sandbox, and each remote
 * command that runs dsh, has an agent that would outlive it.
 */
async function isSandboxed(initMountsPath: string): Promise<boolean> {
  const initMounts = await readOrEmpty(initMountsPath);
  return initMounts !== '' && initMounts !== (await readOrEmpty('/proc/self/mountinfo'));
}

/**
 * Returns whether the user has logged out. systemd-logind reports these two states for a user who
 * has processes but no open session.
 */
async function hasLoggedOut(): Promise<boolean> {
  const argv = ['loginctl', 'show-user', '--property=State', String(process.getuid!())];
  const output = await readProgramOutput(argv, { timeout: LOGINCTL_TIMEOUT_MS });
  return /^State=(?:closing|lingering)$/m.test(output ?? '');
}

function readOrEmpty(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}
