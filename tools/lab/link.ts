/**
 * Gives the link of a host in a netns lab the delay and bandwidth of a real network, for TCP and
 * UDP alike. tc-tbf(8) limits the bandwidth at both ends of the host's veth pair. For a delay, the
 * pair is moved from the lab's bridge to a bridge of its own, and `delay.c` joins the two:
 *
 *     eth0 ── h1 ── h1-bridge ── h1-near ── delay.c ── h1-far ── bridge
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { InvalidArgumentError } from '@commander-js/extra-typings';
import { execa } from 'execa';
import { type ProgramSpec, startProgram, waitUntilReady } from './background-program.ts';
import { type HostInfo, LAB_VARIABLE } from './configuration.ts';
import { runInNetworkNamespace, runIpCommands } from './netns-bridge.ts';
import { projectDirectory } from './project-paths.ts';

/** The properties of a link. Without a bandwidth, that direction is unlimited. */
export interface LinkProfile {
  readonly rttMs: number;
  /** The bandwidth from the host to the others. */
  readonly upMegabitsPerSecond?: number | undefined;
  readonly downMegabitsPerSecond?: number | undefined;
  /** How long a packet can wait for bandwidth before it is dropped. Default: 100. */
  readonly queueMs?: number;
}

/** The named profiles. A host starts with `none`, which costs nothing. */
export const linkProfiles = {
  none: { rttMs: 0 },
  lan: { rttMs: 0.3, upMegabitsPerSecond: 1000, downMegabitsPerSecond: 1000 },
  wifi: { rttMs: 5, upMegabitsPerSecond: 100, downMegabitsPerSecond: 100 },
  vpn: { rttMs: 30, upMegabitsPerSecond: 20, downMegabitsPerSecond: 100 },
} as const satisfies Record<string, LinkProfile>;

/** The name of a profile. */
export type LinkName = keyof typeof linkProfiles;

/** The bytes that a host has sent and received, including packet headers. */
export interface LinkBytes {
  readonly up: number;
  readonly down: number;
}

/** The link between one host and all others. */
export interface HostLink {
  /** Changes the link. Open connections survive, but packets in flight may be lost. */
  setLink(profile: LinkName | LinkProfile): Promise<void>;
  /** Returns the totals since the lab started. */
  countLinkBytes(): LinkBytes;
}

/** Creates the controller of the link of the host whose init process has the given PID. */
export function createHostLink(host: HostInfo, initPid: number, bridgePid: number): HostLink {
  return {
    async setLink(link) {
      const profile: LinkProfile = typeof link === 'string' ? linkProfiles[link] : link;
      await setDelay(host, bridgePid, profile.rttMs);
      await setBandwidth(initPid, 'eth0', profile.upMegabitsPerSecond, profile.queueMs);
      await setBandwidth(bridgePid, host.name, profile.downMegabitsPerSecond, profile.queueMs);
    },
    countLinkBytes() {
      const columns = /eth0: *(.*)/.exec(readInterfaces(initPid))![1]!.split(/ +/);
      return { up: Number(columns[8]), down: Number(columns[0]) };
    },
  };
}

async function setDelay(host: HostInfo, bridgePid: number, rttMs: number): Promise<void> {
  const { name, directory } = host;
  const delayFile = `${directory}/delay-ns`;
  const hasRelay = existsSync(delayFile);
  if (rttMs === 0 && !hasRelay) return;
  // The relay has mapped the file, so it must not be truncated.
  const delayNs = BigInt64Array.of(BigInt(Math.round((rttMs * 1e6) / 2)));
  writeFileSync(delayFile, delayNs, { flag: hasRelay ? 'r+' : 'w' });
  if (!hasRelay) await startRelay(host, bridgePid, delayFile);
  await runIpCommands(
    bridgePid,
    rttMs === 0
      ? [`link set ${name} master bridge`, `link set ${name}-far nomaster`]
      : [`link set ${name}-far master bridge`, `link set ${name} master ${name}-bridge`],
  );
}

async function startRelay(host: HostInfo, bridgePid: number, delayFile: string): Promise<void> {
  const { name, directory } = host;
  const relay = `${directory}/delay`;
  await execa`cc -O2 -o ${relay} ${projectDirectory}/tools/lab/delay.c`;

  const near = `${name}-near`;
  const far = `${name}-far`;
  const program: ProgramSpec = {
    // A real link does not get slower when the hosts are busy.
    file: 'nice',
    arguments: ['-n-20', 'nsenter', `--target=${bridgePid}`, '--net', relay, near, far, delayFile],
    // `destroyLab` finds the relay by this variable.
    environment: { ...process.env, [LAB_VARIABLE]: dirname(directory) },
    log: `${directory}/delay.log`,
    isReady: async () => readInterfaces(bridgePid).includes(`${far}:`),
  };
  await waitUntilReady(program, startProgram(program));
  await runIpCommands(bridgePid, [
    `link add ${name}-bridge up type bridge`,
    `link set ${near} master ${name}-bridge up`,
    `link set ${far} up`,
  ]);
}

function setBandwidth(
  pid: number,
  device: string,
  megabitsPerSecond: number | undefined,
  queueMs = 100,
): Promise<void> {
  // A smaller burst than a millisecond's worth would need more timers than the kernel can serve.
  const bytesPerMs = (megabitsPerSecond ?? 0) * (1000 / 8);
  const burstBytes = Math.max(4096, Math.round(bytesPerMs));
  const queue =
    megabitsPerSecond === undefined
      ? 'pfifo'
      : `tbf rate ${megabitsPerSecond}mbit burst ${burstBytes} latency ${queueMs}ms`;
  return runInNetworkNamespace(pid, `tc qdisc replace dev ${device} root ${queue}`.split(' '));
}

function readInterfaces(pid: number): string {
  return readFileSync(`/proc/${pid}/net/dev`, 'utf8');
}

/** Parses the name of a profile, or `RTT_MS:UP_MBIT:DOWN_MBIT`, for a command line. */
export function parseLinkProfile(text: string): LinkProfile {
  if (Object.hasOwn(linkProfiles, text)) return linkProfiles[text as LinkName];
  if (!/^\d+(\.\d+)?(:\d+(\.\d+)?){2}$/.test(text)) {
    throw new InvalidArgumentError('Expected a name such as wifi, or numbers such as 30:20:100.');
  }
  const [rttMs, up, down] = text.split(':').map(Number);
  return { rttMs: rttMs!, upMegabitsPerSecond: up, downMegabitsPerSecond: down };
}
