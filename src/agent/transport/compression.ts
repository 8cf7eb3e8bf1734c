/**
 * Decides whether a transport's ssh compresses. That pays up to about 100 Mbit/s, and limits the
 * rate beyond, or sooner on a busy CPU. A link's rate is unknown at first, so ssh compresses on any
 * link with a high round-trip time. It stops if the link proves to be fast, and pauses during bulk
 * transfers that it cannot shrink.
 */
import { resolve } from 'node:path';
import { readProgramOutput } from '../../system/program-output.ts';
import { readText } from '../../system/read-files.ts';
import { isSsh } from '../../system/remote-shell.ts';
import { readUser } from '../../system/user.ts';
import type { SshTarget } from './ssh.ts';

/** The compression policy of one transport. */
export interface CompressionPolicy {
  /** Resolves with the target for the next login: `target` itself, or a copy that compresses. */
  apply(target: SshTarget): Promise<SshTarget>;
  /**
   * Measures the traffic since the previous call. Returns true if a new login should replace this
   * ssh, to turn compression on or off.
   */
  review(sshPid: number): boolean;
}

/** Totals of both directions. */
interface Traffic {
  readonly sshPid: number;
  readonly timeMs: number;
  readonly payloadBytes: number;
  readonly wireBytes: number;
}

/** Between a loaded LAN and Wi-Fi. */
const SLOW_RTT_MS = 3;
/** More than a link of 100 Mbit/s carries. */
const FAST_BYTES_PER_MS = 16_000;
/** zlib keeps up with lower rates even on a fraction of a CPU. */
const BULK_BYTES_PER_MS = 3500;
const USEFUL_RATIO_MIN = 1.3;
const PAUSE_MS = 60_000;
const CONFIG_TIMEOUT_MS = 2000;

/**
 * Creates the policy for the transport whose local end is `localEndPid`.
 *
 * @param countBytes Returns how many bytes a process has read and written.
 */
export function createCompressionPolicy(
  localEndPid: number,
  countBytes = countIoBytes,
): CompressionPolicy {
  let isAllowed: Promise<boolean> | undefined;
  let state: 'off' | 'on' | 'paused' = 'off';
  let pauseEndMs = 0;
  let previous: Traffic | undefined;
  const isPauseDue = (): boolean => performance.now() < pauseEndMs;
  return {
    async apply(target) {
      const [program = 'ssh', ...options] = target.remoteShell;
      const isSuitable =
        isSsh(target.remoteShell, target.destination) &&
        (target.rttMs ?? 0) > SLOW_RTT_MS &&
        (await (isAllowed ??= allowsCompression(program, options, target).catch(() => false)));
      state = !isSuitable ? 'off' : isPauseDue() ? 'paused' : 'on';
      if (state !== 'on') return target;
      return { ...target, remoteShell: [program, ...options, '-oCompression=yes'] };
    },
    review(sshPid) {
      if (state === 'off') return false;
      const traffic = readTraffic(sshPid, localEndPid, countBytes);
      if (previous?.sshPid === sshPid)
        pauseEndMs = Math.max(pauseEndMs, choosePauseEndMs(previous, traffic));
      previous = traffic;
      return isPauseDue() !== (state === 'paused');
    },
  };
}

/**
 * Resolves with false if the user has turned compression off. `ssh -G` does not tell that from the
 * default, so it gets a configuration that ends with the opposite default.
 */
async function allowsCompression(
  program: string,
  options: readonly string[],
  { destination, environment }: SshTarget,
): Promise<boolean> {
  const includes = listConfigFiles(options).map((path) => `Include "${path}"\n`);
  // ssh cannot open /dev/stdin if that is a socket, as Node.js's pipes are.
  const script = 'printf %s "$0" | "$@"';
  const ssh = [program, ...options, '-F', '/dev/stdin', '-G', '--', destination];
  const argv = ['/bin/sh', '-c', script, `${includes.join('')}Compression yes\n`, ...ssh];
  const output = await readProgramOutput(argv, { env: environment, timeout: CONFIG_TIMEOUT_MS });
  return /^compression yes$/m.test(output ?? '');
}

function listConfigFiles(options: readonly string[]): readonly string[] {
  const index = options.findLastIndex((option) => option.startsWith('-F'));
  if (index < 0) return [`${readUser().home}/.ssh/config`, '/etc/ssh/ssh_config'];
  return [resolve(options[index]!.slice(2) || (options[index + 1] ?? ''))];
}

/** Each of the two processes reads or writes every byte twice, and only ssh's outer side is compressed. */
function readTraffic(
  sshPid: number,
  localEndPid: number,
  countBytes: typeof countIoBytes,
): Traffic {
  const payloadBytes = countBytes(localEndPid) / 2;
  const wireBytes = countBytes(sshPid) - payloadBytes;
  return { sshPid, timeMs: performance.now(), payloadBytes, wireBytes };
}

function choosePauseEndMs(before: Traffic, after: Traffic): number {
  const wireBytes = after.wireBytes - before.wireBytes;
  const wireBytesPerMs = wireBytes / (after.timeMs - before.timeMs);
  if (wireBytesPerMs > FAST_BYTES_PER_MS) return Infinity;
  const isIncompressible = after.payloadBytes - before.payloadBytes < USEFUL_RATIO_MIN * wireBytes;
  return isIncompressible && wireBytesPerMs > BULK_BYTES_PER_MS ? after.timeMs + PAUSE_MS : 0;
}

/** Returns how many bytes a process has read and written, or NaN if that is unknown. */
function countIoBytes(pid: number): number {
  const [, read, written] =
    /^rchar: (\d+)\nwchar: (\d+)/.exec(readText(`/proc/${pid}/io`) ?? '') ?? [];
  return Number(read) + Number(written);
}
