/**
 * Finds out whether the local node can mount callers' files, by mounting a FUSE filesystem in
 * throwaway namespaces. When in doubt, the result is `unknown`, so that the node keeps taking jobs.
 */
import { once } from 'node:events';
import { statSync } from 'node:fs';
import { NODE_DIRECTORIES_FILE } from '../../core/names.ts';
import { type MountSupport, mountSupports } from '../../core/wire/load-report.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { readText } from '../../os/read-files.ts';
import { isLoopback } from '../network/address-resolver.ts';
import type { DshdOptions } from '../options.ts';

/**
 * The first interval after a failure. It doubles up to a limit, because the kernel may log each
 * denial.
 */
const RETRY_MS_MIN = 1000;
const RETRY_MS_MAX = 30_000;
const RECHECK_MS = 300_000;
const PROBE_TIMEOUT_MS = 10_000;
const NOBODY_UID = 65_534;
const CAP_SYS_ADMIN = 1n << 21n;

/**
 * Probes now and then periodically, so that a fix takes effect without a restart. Returns a function
 * that gives the latest result.
 */
export function startMountMonitor({
  listen,
  mountProbeFile,
}: Pick<DshdOptions, 'listen' | 'mountProbeFile'>): () => MountSupport {
  if (mountProbeFile) return () => readProbeFile(mountProbeFile);
  let support: MountSupport = 'unknown';

  async function update(retryMs: number): Promise<void> {
    support = await probeMountSupport();
    const delayMs = support === 'yes' ? RECHECK_MS : retryMs;
    setTimeout(() => void update(Math.min(2 * retryMs, RETRY_MS_MAX)), delayMs);
  }

  // Nodes on loopback addresses are all on one host, so they need no mount.
  if (!isLoopback(listen ?? '')) void update(RETRY_MS_MIN);
  return () => support;
}

function readProbeFile(path: string): MountSupport {
  const result = readText(path)?.trim();
  return mountSupports.find((support) => support === result) ?? 'unknown';
}

/** Probes once. Never rejects. */
export function probeMountSupport(): Promise<MountSupport> {
  return runProbes().catch(() => 'unknown');
}

async function runProbes(): Promise<MountSupport> {
  // The line `/` makes --node-system the default, with which shared directories need no mount.
  const listsRoot = /^\/$/m.test(readText(NODE_DIRECTORIES_FILE) ?? '');
  if (listsRoot) return 'unknown';

  if (await canMountFor(NOBODY_UID)) return 'yes';
  const uid = process.getuid!();
  if (uid === 0) return (await canMountFor(0)) ? 'root-only' : 'no';

  const device = statSync('/dev/fuse', { throwIfNoEntry: false });
  if (!device) return 'no';
  // The users of a system-wide daemon may be in the device's group, although the daemon is not.
  const isGroupOnly = (device.mode & 0o066) === 0o060;
  if (uid === NOBODY_UID && isGroupOnly) return 'unknown';
  return mayRootMount() ? 'root-only' : 'no';
}

/** Runs the probe for a caller with this user ID. Rejects if the probe gives no result. */
async function canMountFor(uid: number): Promise<boolean> {
  const options = { stdio: 'ignore', timeout: PROBE_TIMEOUT_MS } as const;
  const probe = await startProcess([findNativeProgram('dsh-files'), 'probe', String(uid)], options);
  await once(probe, 'exit');
  if (probe.exitCode !== 0 && probe.exitCode !== 1) throw new Error('no result');
  return probe.exitCode === 0;
}

/**
 * Returns whether root may mount. It needs no user namespace, but it needs a capability that
 * containers usually drop.
 */
function mayRootMount(): boolean {
  const bounds = /^CapBnd:\s*(\w+)/m.exec(readText('/proc/self/status') ?? '')?.[1];
  return bounds === undefined || (BigInt(`0x${bounds}`) & CAP_SYS_ADMIN) !== 0n;
}
