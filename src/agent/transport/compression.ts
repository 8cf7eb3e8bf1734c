/**
 * Decides whether a transport's ssh compresses. That pays up to about 100 Mbit/s, and limits the
 * rate beyond. A link's rate is unknown at first, so ssh compresses on any link with a high
 * round-trip time, until that link has proved to be fast.
 */
import { execFile } from 'node:child_process';
import { basename, resolve } from 'node:path';
import { FAST_RTT_MS } from '../../core/gossip/round-trips.ts';
import { readText } from '../../system/read-files.ts';
import { readUser } from '../../system/user.ts';
import type { SshTarget } from './ssh.ts';

/** The compression policy of one transport. */
export interface CompressionPolicy {
  /** Resolves with the target for the next login: `target` itself, or a copy that compresses. */
  apply(target: SshTarget): Promise<SshTarget>;
  /**
   * Measures the traffic of a compressing ssh since the previous call. Returns true once, if the
   * link is fast. Later logins then do not compress.
   */
  detectFastLink(sshPid: number): boolean;
}

/** More than a link of 100 Mbit/s carries, and less than zlib manages on one core. */
const FAST_BYTES_PER_MS = 16_000;
const CONFIG_TIMEOUT_MS = 2000;

/** Creates the policy for the transport whose local end is `localEndPid`. */
export function createCompressionPolicy(localEndPid: number): CompressionPolicy {
  let isAllowed: Promise<boolean> | undefined;
  let isCompressing = false;
  let isLinkFast = false;
  let previous: { sshPid: number; bytes: number; timeMs: number } | undefined;
  return {
    async apply(target) {
      const [program = 'ssh', ...options] = target.remoteShell;
      const isSsh = basename(program) === 'ssh' && !target.destination.startsWith('slurm:');
      isCompressing =
        isSsh &&
        !isLinkFast &&
        (target.rttMs ?? 0) > FAST_RTT_MS &&
        (await (isAllowed ??= allowsCompression(program, options, target).catch(() => false)));
      return isCompressing
        ? { ...target, remoteShell: [program, ...options, '-oCompression=yes'] }
        : target;
    },
    detectFastLink(sshPid) {
      if (!isCompressing || isLinkFast) return false;
      // ssh reads or writes each byte once on either side, and the local end does both on one side.
      const bytes = countIoBytes(sshPid) - countIoBytes(localEndPid) / 2;
      const timeMs = performance.now();
      isLinkFast =
        previous?.sshPid === sshPid &&
        bytes - previous.bytes > FAST_BYTES_PER_MS * (timeMs - previous.timeMs);
      previous = { sshPid, bytes, timeMs };
      return isLinkFast;
    },
  };
}

/**
 * Resolves with false if the user has turned compression off. `ssh -G` does not tell that from the
 * default, so it gets a configuration that ends with the opposite default.
 */
function allowsCompression(
  program: string,
  options: readonly string[],
  { destination, environment }: SshTarget,
): Promise<boolean> {
  const includes = listConfigFiles(options).map((path) => `Include "${path}"\n`);
  // ssh cannot open /dev/stdin if that is a socket, as Node.js's pipes are.
  const script = 'printf %s "$0" | "$@"';
  const ssh = [program, ...options, '-F', '/dev/stdin', '-G', '--', destination];
  return new Promise((onResult) => {
    execFile(
      '/bin/sh',
      ['-c', script, `${includes.join('')}Compression yes\n`, ...ssh],
      { env: environment, timeout: CONFIG_TIMEOUT_MS },
      (_error, output) => onResult(/^compression yes$/m.test(output)),
    );
  });
}

function listConfigFiles(options: readonly string[]): readonly string[] {
  const index = options.findLastIndex((option) => option.startsWith('-F'));
  if (index < 0) return [`${readUser().home}/.ssh/config`, '/etc/ssh/ssh_config'];
  return [resolve(options[index]!.slice(2) || (options[index + 1] ?? ''))];
}

/** Returns how many bytes a process has read and written, or NaN if that is unknown. */
function countIoBytes(pid: number): number {
  const [, read, written] =
    /^rchar: (\d+)\nwchar: (\d+)/.exec(readText(`/proc/${pid}/io`) ?? '') ?? [];
  return Number(read) + Number(written);
}
