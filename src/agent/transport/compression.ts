/**
 * Decides whether a transport's ssh compresses. That pays up to about 100 Mbit/s. A link's rate is
 * unknown until it is too late, so ssh compresses on any link with a high round-trip time.
 *
 * The decision is made once per transport, because changing it takes a login. The first login has
 * to go by the daemon's estimate, since the kernel can only measure a connection that exists.
 */
import { resolve } from 'node:path';
import { buildQueryArgv } from '../../ssh/ssh-config.ts';
import { FAST_RTT_MS } from '../../core/fast-link.ts';
import { readProgramOutput } from '../../os/processes/child-process.ts';
import { isSsh } from '../../ssh/remote-shell.ts';
import { readUser } from '../../os/user.ts';
import type { SshTarget } from './ssh.ts';

/** The compression setting of one transport. */
export interface Compression {
  /** Resolves with whether a new login should compress. It does not wait for `decide`. */
  isEnabled(): Promise<boolean>;
  /** Checks the link of a connected ssh, and resolves with whether the setting has changed. */
  decide(target: SshTarget, sshPid: number | undefined): Promise<boolean>;
}

const CONFIG_TIMEOUT_MS = 5000;
/**
 * The time limit for asking the kernel for the round-trip time. No command waits for this query,
 * and it matters most on a host that is busy.
 */
const KERNEL_TIMEOUT_MS = 30_000;

/** Returns a setting that follows the target's estimate until `decide` has resolved. */
export function createCompression(firstTarget: SshTarget): Compression {
  let isAllowed: Promise<boolean> | undefined;
  let decision: boolean | undefined;
  const estimate = shouldCompress(firstTarget);

  async function shouldCompress(target: SshTarget, sshPid?: number): Promise<boolean> {
    if (!(await isDistant(target, sshPid))) return false;
    isAllowed ??= allowsCompression(target);
    return isAllowed;
  }

  return {
    isEnabled: async () => decision ?? estimate,
    async decide(target, sshPid) {
      decision = await shouldCompress(target, sshPid);
      return decision !== (await estimate);
    },
  };
}

/**
 * Resolves with whether ssh has a slow link to the target. `rttMs` is dsh's smallest sample, which
 * a busy CPU can only inflate. It decides unless the kernel has measured a fast link.
 */
async function isDistant(target: SshTarget, sshPid: number | undefined): Promise<boolean> {
  const { remoteShell, destination, rttMs = 0 } = target;
  if (!isSsh(remoteShell, destination) || rttMs <= FAST_RTT_MS) return false;
  return sshPid === undefined || !(await hasFastConnection(sshPid));
}

/**
 * Returns whether a process's TCP connection is fast, by the round-trip time that the kernel
 * reports. Unlike dsh's own samples, that includes no wait for a CPU. It is unknown behind a proxy
 * or a tunnel on localhost, and without ss(8).
 */
async function hasFastConnection(pid: number): Promise<boolean> {
  const argv = ['ss', '-tinp', 'not dst 127.0.0.0/8 and not dst [::1]'];
  const output = (await readProgramOutput(argv, { timeout: KERNEL_TIMEOUT_MS })) ?? '';
  // ss prints a connection's statistics on the line after its owner.
  const minRttMs = new RegExp(`pid=${pid},.*\\n.* minrtt:(\\S+)`).exec(output)?.[1];
  return minRttMs !== undefined && Number(minRttMs) <= FAST_RTT_MS;
}

/**
 * Resolves with false if the user has turned compression off. `ssh -G` does not tell that from the
 * default, so it gets a configuration that ends with the opposite default.
 */
async function allowsCompression(target: SshTarget): Promise<boolean> {
  const { remoteShell, destination, environment } = target;
  const includes = listConfigFiles(remoteShell.slice(1)).map((path) => `Include "${path}"\n`);
  // ssh cannot open /dev/stdin if that is a socket, as Node.js's pipes are.
  const script = 'printf %s "$0" | "$@"';
  const ssh = buildQueryArgv(remoteShell, destination, ['-F', '/dev/stdin', '-G']);
  const argv = ['/bin/sh', '-c', script, `${includes.join('')}Compression yes\n`, ...ssh];
  const output = await readProgramOutput(argv, { env: environment, timeout: CONFIG_TIMEOUT_MS });
  return /^compression yes$/m.test(output ?? '');
}

function listConfigFiles(options: readonly string[]): readonly string[] {
  const index = options.findLastIndex((option) => option.startsWith('-F'));
  if (index < 0) return [`${readUser().home}/.ssh/config`, '/etc/ssh/ssh_config'];
  const attachedPath = options[index]!.slice('-F'.length);
  return [resolve(attachedPath || (options[index + 1] ?? ''))];
}
